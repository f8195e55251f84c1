package conf

import (
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
)

const staysOutside = "leaves the policy, but its login is outside the marks and keeps working"

// lists reports whether a policy, which may be nil, has the user.
func lists(c *contract.Contract, user string) bool {
	return c != nil && slices.ContainsFunc(c.Users, func(u contract.User) bool { return u.Name == user })
}

// planRenames gives the logins of renamed profiles their new names. One that was removed by hand stays so under both.
func (r *planner) planRenames() error {
	renames := contract.RenamesOf(r.old, r.Policy)
	r.plan.Logins.Renamed = renames
	for _, old := range sorted.Values(r.rec.Logins) {
		l := *old
		if l.User = renames.Of(l.User); l.User == old.User {
			continue
		}
		if r.rec.Logins[l.User] = &l; l.Kind == removed {
			continue
		}
		delete(r.rec.Logins, old.User)
		l.Former = append(l.Former, &login{User: old.User, Kind: old.Kind, ID: old.ID, Hash: old.Hash})
		if text, err := target.ReadFile(r.Out.Path(old.file())); err == nil && l.Secret == "" && old.matchesSecret(text) {
			l.Secret = strings.TrimSpace(string(text))
		}
		if l.Kind == madePassword && lists(r.Policy, l.User) {
			r.say(apply.Look, apply.Note, l.User, "keeps its login, with the user name "+l.ID)
		}
	}
	return nil
}

// planUsers brings the logins of the record in line with the users that the policy lists.
func (r *planner) planUsers() error {
	adoptions, err := apply.Adoptions(r.Policy, r.Target.AdoptLogins)
	if err != nil {
		return err
	}
	r.removeUnlisted()
	barred := map[string]string{}
	for _, l := range sorted.Values(r.rec.Logins) {
		if l.Kind == removed {
			barred[l.ID] = l.User
		}
	}
	for _, u := range r.Policy.Users {
		l := r.rec.Logins[u.Name]
		id := adoptions[u.Name]
		if id == "" && (l == nil || l.Kind != removed && r.adoptable(u.Login).Node != nil) { // not after --renew or a removal by hand
			id = u.Login
		}
		switch {
		case contract.IsReturned(r.Policy.Profiles[u.Profile]) && !r.Renews(u): // it keeps the login that it has
		case id != "" && (l == nil || l.ID != id || l.Kind == removed && r.adoptable(id).Node != nil):
			err = r.adopt(u, id)
		case u.Key != "" && barred[u.Key] != "" && (l == nil || l.ID != u.Key) && !slices.Contains(r.Renew, u.Name):
			err = refusal(u.Pos, "user "+u.Name+": its key was removed by hand as "+barred[u.Key], "use another key, or pass the name to --renew")
		default:
			err = r.planUser(u, l)
		}
		if err != nil {
			return err
		}
		r.rec.Logins[u.Name].Values = u.Values
	}
	return nil
}

// listed returns the policy's users. A login in a configuration never expires.
func (r *planner) listed() []apply.Listed {
	return slice.Map(r.Policy.Users, func(u contract.User) apply.Listed {
		return apply.Listed{Name: u.Name, Profile: u.Profile, IssuedAt: r.now, Expires: credential.Never, Revoked: r.rec.Logins[u.Name].Kind == removed}
	})
}

// removeUnlisted revokes the logins of users that the policy no longer lists. Users removed by hand stay on record, so that an older version
// of the policy cannot readmit them.
func (r *planner) removeUnlisted() {
	listed, before, gone := map[string]bool{}, 0, 0
	for _, u := range r.Policy.Users {
		listed[u.Name] = true
	}
	for _, l := range sorted.Values(r.rec.Logins) {
		if l.Kind == removed {
			if r.outside[l.ID].Node != nil && !listed[l.User] &&
				(lists(r.old, l.User) || slices.ContainsFunc(r.deleted, func(d *login) bool { return d.User == l.User })) {
				r.say(apply.Look, apply.Change, l.User, staysOutside)
			}
			continue
		}
		if before++; listed[l.User] || r.Policy.Users == nil && r.Policy.Profiles[l.profile()] != nil {
			continue
		}
		gone++
		r.rec.Leaving = append(r.rec.Leaving, *l)
		r.end(l)
		if _, stays := r.outside[l.ID]; stays {
			r.say(apply.Look, apply.Change, l.User, staysOutside)
		} else {
			r.say(apply.Remove, apply.Change, l.User, apply.Revoked)
		}
	}
	r.plan.NoteRemoved(gone, before)
	if r.Policy.Users == nil && before > gone {
		r.plan.NoteUnlisted(before - gone)
	} else if r.Policy.Users == nil && r.conf.callout() == nil {
		r.warn(apply.Note, "lists no users, so no login is created: add users: {PROFILE: [alice, bob]}")
	}
}

func (r *planner) end(l *login) {
	if l.Kind == adopted && r.inside[l.ID].Get("password") != nil && r.outside[l.ID].Node == nil {
		r.say(apply.Look, apply.Revokes, l.User, "the adopted login "+l.ID+" is deleted with its password, and no later run restores it; "+
			"to keep it, first move its line outside the marks")
	}
	delete(r.rec.Logins, l.User)
	if l.Secret = ""; l.file() != "" {
		r.rec.Ended = slices.Concat(r.rec.Ended, []*login{l}, l.Former)
	}
}

// kindOf returns the kind of login that a listed user gets.
func (r *planner) kindOf(u contract.User) string {
	switch {
	case r.Policy.Profiles[u.Profile].Bearer():
		return madePassword
	case u.Key != "":
		return ownKey
	}
	return madeKey
}

// planUser plans the login of one listed user. l is the user's current login, or nil.
func (r *planner) planUser(u contract.User, l *login) error {
	var reason string
	switch named, all := slices.Contains(r.Renew, u.Name), slices.Contains(r.Renew, u.Profile); {
	case l == nil:
		r.say(apply.Add, apply.Change, u.Name, "")
		return r.create(u)
	case l.Kind == removed && r.outside[l.ID].Node != nil:
		return refusal(r.outside[l.ID].At, "the login of "+u.Name+" was moved outside the marks, where the policy does not limit it",
			"move it back, or take the user out of the policy")
	case l.Kind == removed && (named || all && r.Force):
		reason = "--renew, although it was removed by hand"
	case l.Kind == removed:
		r.say(apply.Look, apply.Note, u.Name, "was removed by hand and is not restored until you pass the name to --renew")
		return nil
	case u.Key != "" && u.Key != l.ID:
		reason, r.rec.Leaving = "its key changed", append(r.rec.Leaving, *l)
	case l.Kind != adopted && l.Kind != r.kindOf(u):
		reason, r.rec.Leaving = "its kind of login changed", append(r.rec.Leaving, *l)
	case named && u.Key != "":
		return refusal(u.Pos, "user "+u.Name+" keeps its own key, which apply cannot renew", "write the user's new public key as key")
	case named || all && u.Key == "":
		reason = "--renew"
	case r.missed && r.hasOtherFile(l):
		reason = "a run that these files lack has replaced it"
	default:
		if l.Sum != "" && !maps.Equal(u.Values, l.Values) {
			r.say(apply.Look, apply.Change, u.Name, "its parameters changed: it gets new grants and keeps its login")
		}
		if r.Checking {
			return nil
		}
		r.planCatchUp(l)
		return r.planExpiry(l)
	}
	r.end(l)
	r.say(apply.Look, apply.Change, u.Name, "gets a new login, and the old one is removed: "+reason)
	return r.create(u)
}

func (r *planner) create(u contract.User) error {
	l := &login{User: u.Name, Kind: r.kindOf(u), ID: u.Key, Since: r.rec.Revision + 1}
	r.rec.Logins[u.Name] = l
	switch {
	case u.Key == "":
		return r.newSecret(l)
	case l.Kind == madePassword:
		return refusal(u.Pos, "user "+u.Name+": an MQTT client cannot log in with a key", "leave out key: apply makes a password")
	case !nkeys.IsValidPublicUserKey(u.Key):
		return apply.Invalid(u.Pos, "user "+u.Name, errors.New("key is not a public user key: its checksum is wrong"))
	}
	return nil
}

// lifetime returns a login's lifetime in seconds, or 0 for a login that does not expire.
func (r *rollout) lifetime(l *login) int64 {
	life := r.Policy.Profiles[l.profile()].Lifetime.Default
	if l.file() == "" || slices.Contains(r.Without, expiresKey) || life == contract.Forever {
		return 0
	}
	return int64(life.Seconds())
}

// planExpiry renews a key in two runs: the first adds a new key and announces when the old one expires, and a later run removes it. A
// user name has only one password, so passwords are replaced only by --renew.
func (r *planner) planExpiry(l *login) error {
	life := r.lifetime(l)
	switch {
	case l.Old == nil, l.Old.Ends == 0 && (l.Secret != "" || len(r.servers) == 0):
	case l.Old.Ends == 0: // the record was lost
		r.say(apply.Look, apply.Change, l.User, "the key from before its renewal gets a new expiry date")
	case r.now > l.Old.Ends:
		r.planRetirement(l)
	default:
		r.say(apply.Look, apply.Note, l.User, "was renewed: hand out the new file; the first run after "+date(l.Old.Ends)+" removes the old key")
	}
	switch {
	case life == 0:
		l.Expires = 0
	case l.Expires == 0:
		l.Expires = r.now + life
	case r.now <= l.Expires-life/3 || l.Old != nil || l.Secret != "":
	case l.Kind == madePassword:
		r.say(apply.Look, apply.Note, l.User, "its password is due for renewal on "+date(l.Expires)+", and works until you pass the name to --renew")
	case len(r.servers) == 0:
		r.say(apply.Look, apply.Note, l.User, "is due for renewal, which waits for a run that reaches the servers")
	default:
		l.Old, l.Since = &oldKey{ID: l.ID, Expires: l.Expires}, r.rec.Revision+1
		r.say(apply.Add, apply.Change, l.User, "renewed: hand out the new file; the old key works for at least a third of the lifetime")
		return r.newSecret(l)
	}
	return nil
}
