//go:build integration

package change

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
)

// This file follows the users and their credentials through a history.

// changeUser is a program. It keeps its subscriptions and consumers when it reconnects or gets a new credential.
type changeUser struct {
	profile, name string
	minted        bool
	subscriptions []string
	consumers     map[string]string // its consumers by id, with the deliver subject of those that push
	account       string            // the server's account after the last successful run
}

// changeLogin is one credential of a user. Old credentials are kept and tried again.
type changeLogin struct {
	user   *changeUser
	secret string
	option nats.Option
	conn   *changeConn  // nil while the server refuses the credential
	given  changeValues // the tokens that the credential was made with
	prefix string       // the last inbox prefix that worked

	replaced bool // apply has written another file for the user
	ended    bool // the server must refuse the credential from now on
	ignored  bool // a failure of this credential was reported

	mintedAs changeProfile // the profile at the time of the mint
	kept     changeValues  // the tokens of the parameters that the profile has had ever since
	outdated bool          // a run may have invalidated the minted credential, or a part of it
}

func (l *changeLogin) String() string {
	name := l.user.profile + "." + l.user.name
	if l.replaced {
		return name + " (with an old credential)"
	}
	return name
}

// rights returns what a policy lets the credential do at most. It returns false if the policy has no such user.
func (l *changeLogin) rights(p changePolicy) (changeRights, bool) {
	f, ok := p.profile(l.user.profile)
	given, listed := f.Users[l.user.name]
	if l.user.minted {
		given, listed = l.kept, ok
	}
	if !listed || l.ended {
		return changeRights{}, false
	}
	return f.rights(given), true
}

// current reports whether the credential must be able to do all that its rights say.
func (l *changeLogin) current() bool { return !l.replaced && !l.outdated && !l.ended }

func (l *changeLogin) end() {
	l.ended = true
	if !l.replaced {
		l.user.account = "" // if it is listed again, it is a new user
	}
}

// full reports whether the credential carries its own permissions, which later runs do not widen.
func (l *changeLogin) full() bool {
	token, _ := jwt.ParseDecoratedJWT([]byte(l.secret))
	claims, err := jwt.DecodeUserClaims(token)
	return err == nil && !claims.HasEmptyPermissions()
}

func (w *changeWorld) mint(m changeMint) {
	f, ok := w.inForce.profile(m.Profile)
	if !ok || !w.settled {
		return
	}
	secret := w.target.mint(f.Name, f.values(m.Values), m.Elsewhere)
	if secret == "" {
		return
	}
	kept := maps.Clone(m.Values)
	maps.DeleteFunc(kept, func(name string, _ []string) bool { return f.Params[name] == "" })
	u := &changeUser{profile: f.Name, name: fmt.Sprint("minted", len(w.logins)), minted: true, consumers: map[string]string{}}
	l := &changeLogin{user: u, secret: secret, option: w.target.login(secret), given: m.Values, mintedAs: f, kept: kept}
	w.logins = append(w.logins, l)
	w.counts["credentials minted"]++
	w.note("%s is minted with %v", l, f.values(m.Values).pairs())
	if w.connect(l, w.inForce); l.conn != nil {
		u.account = l.conn.account
	}
}

// collectCredentials hands each listed user the file that apply wrote for it.
func (w *changeWorld) collectCredentials(p changePolicy) {
	for _, file := range w.target.glob(filepath.Join(w.out(), "*.*.*")) {
		parts, secret := strings.Split(filepath.Base(file), "."), w.target.read(file)
		// A credential that returns to its tags within a second is the same as one that was replaced.
		known := slices.ContainsFunc(w.logins, func(l *changeLogin) bool { return l.secret == secret && !l.replaced })
		if len(parts) != 3 || known {
			continue
		}
		u := &changeUser{profile: parts[0], name: parts[1], consumers: map[string]string{}}
		for _, l := range w.logins {
			if l.user.profile == u.profile && l.user.name == u.name {
				u, l.replaced = l.user, true
			}
		}
		f, _ := p.profile(u.profile)
		w.logins = append(w.logins, &changeLogin{user: u, secret: secret, option: w.target.login(secret), given: f.Users[u.name]})
	}
}

// noteAttempt records that a policy may be in force, in whole or in part.
func (w *changeWorld) noteAttempt(p changePolicy) {
	for _, l := range w.logins {
		if !l.user.minted || l.outdated {
			continue
		}
		f, ok := p.profile(l.user.profile)
		moved := f.Account != l.mintedAs.Account || p.account("") != w.inForce.account("")
		otherParams := !maps.Equal(f.Params, l.mintedAs.Params) || !slices.Equal(f.usedParams(), l.mintedAs.usedParams())
		l.outdated = !ok || moved || otherParams || l.full()
	}
}

// noteSuccess records what the credentials lose for good now that a policy is in force.
func (w *changeWorld) noteSuccess(p changePolicy) {
	for _, l := range w.logins {
		f, _ := p.profile(l.user.profile)
		if _, ok := l.rights(p); !ok {
			l.end()
		} else if !l.user.minted && !l.replaced {
			l.given = f.Users[l.user.name]
		}
		maps.DeleteFunc(l.kept, func(name string, _ []string) bool { return f.Params[name] != l.mintedAs.Params[name] })
	}
}

// connect reconnects a credential if its connection has ended, and restores the user's subscriptions as a client library does.
func (w *changeWorld) connect(l *changeLogin, p changePolicy) {
	if !l.conn.alive() {
		if l.conn = w.target.dial(l.option); l.conn == nil {
			w.counts["logins refused"]++
			return
		}
	} else {
		w.counts["connections that stayed"]++
	}
	f, _ := p.profile(l.user.profile)
	l.conn.useInbox(f.rights(l.given).inbox(), l.prefix)
	l.prefix = cmp.Or(l.conn.prefix, l.prefix)
	for _, subject := range l.user.subscriptions {
		l.conn.subscribe(subject)
	}
}

// connectAll returns the credentials that the server admits. A refused one is not tried again while the policy has no such profile.
func (w *changeWorld) connectAll(p changePolicy) (admitted []*changeLogin) {
	for _, l := range w.logins {
		if _, declared := p.profile(l.user.profile); l.ignored || l.conn == nil && l.ended && !declared {
			continue
		}
		if w.connect(l, p); l.conn != nil {
			admitted = append(admitted, l)
		}
	}
	return admitted
}

// checkLogins checks who can log in after exit 0, and into which account.
func (w *changeWorld) checkLogins(p changePolicy, admitted []*changeLogin, forced bool) {
	for _, f := range p.Profiles {
		for _, name := range slices.Sorted(maps.Keys(f.Users)) {
			if !slices.ContainsFunc(w.logins, func(l *changeLogin) bool { return l.user.profile == f.Name && l.user.name == name && l.current() }) {
				w.fail("control: a listed user has no credential", "%s.%s", f.Name, name)
			}
		}
	}
	first := map[string]*changeLogin{} // a user of each account of the policy
	for _, l := range w.logins {
		r, ok := l.rights(p)
		switch in := slices.Contains(admitted, l); {
		case l.ignored:
		case in && !ok:
			w.failLogin(l, "a removed user can log in", "%s", l)
		case !in && l.current():
			w.failLogin(l, "control: a user cannot log in", "%s", l)
		case in:
			w.checkAccount(l, forced)
			account := p.account(r.profile.Account)
			for _, name := range slices.Sorted(maps.Keys(first)) {
				if other := first[name]; (name == account) != (other.conn.account == l.conn.account) {
					w.failLogin(l, "the server's accounts do not separate users as the policy's do", "%s of %s and %s of %s", l, account, other, name)
				}
			}
			first[account] = cmp.Or(first[account], l)
		}
	}
}

// checkAccount checks that a user stays in its account. Only --force may move it.
func (w *changeWorld) checkAccount(l *changeLogin, forced bool) {
	u := l.user
	if l.replaced {
		return
	}
	if u.account != "" && u.account != l.conn.account && !forced {
		w.fail("a user moves to another server account without --force, with --"+w.target.name, "%s goes from server account %d to %d", l,
			w.accountIndex(u.account), w.accountIndex(l.conn.account))
	}
	u.account = l.conn.account
}
