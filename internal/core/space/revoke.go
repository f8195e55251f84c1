package space

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Revoke plans to revoke a user. Open the space [ToRevoke].
// arg is a public key, a .creds or .jwt file, the name of a policy's user, or "*" for all users. An empty
// account means every account that the user may be in.
func (s *Space) Revoke(arg, account string) (*Change, error) {
	r := &Revocation{User: arg}
	change, err := s.RevokeAll([]*Revocation{r}, account, false)
	if err = cmp.Or(r.Err, err); err != nil {
		return nil, err
	}
	apply := change.Apply
	change.Apply = func() error { return cmp.Or(apply(), r.Err) }
	return change, nil
}

// Revocation is one argument of [Space.RevokeAll] and its result.
type Revocation struct {
	User   string // in any form that Revoke accepts
	Needed bool   // the user was not revoked yet
	Err    error  // why the user is left out of the change or, after Apply, may have other credentials

	target revokeTarget
}

// RevokeAll is Revoke for many users, with one push of each account. If stop is true, it skips all users after the first failure.
func (s *Space) RevokeAll(all []*Revocation, account string, stop bool) (*Change, error) {
	names, err := s.chosen(account)
	if err != nil {
		return nil, err
	}
	var t revokeTarget
	var records []keydir.Issued
	var roster *keydir.Roster
	resolve := func() error {
		now, err := s.dir.Roster(s.name)
		if err != nil || reflect.DeepEqual(now, roster) {
			return err
		}
		roster = now
		if records, err = s.dir.Issued(s.name, s.env.Now()); err != nil {
			return err
		}
		r, err := newResolver(s, names, records, roster)
		if err == nil {
			t = r.resolveAll(all, stop)
		}
		return err
	}
	denial := func() (keydir.Denial, error) {
		if err := resolve(); err != nil { // apply may have given a name another key since the plan
			return keydir.Denial{}, err
		}
		return s.denialOf(t, records, names, account == "")
	}
	planned, err := denial()
	if err != nil || len(t.users) == 0 {
		return nil, cmp.Or(err, all[0].Err)
	}
	if s.info.Plane { // the plane rewrites its logins file at each start, so a rule there would not last
		fmt.Fprintln(s.env.Notes, "cotalctl: note: the principal's secrets and login tokens stay valid; revoke them with cotalctl login revoke NAME")
	} else if s.info.Callout {
		fmt.Fprintln(s.env.Notes, "cotalctl: note: "+apply.TokensStay)
		if slices.Contains(t.users, jwt.All) {
			fmt.Fprintln(s.env.Notes, "cotalctl: note: if the callout has a reader, logins that require an entry fail until cotalctl callout provision renews it")
		}
	}
	plan, err := s.planDenial(planned)
	if err != nil {
		return nil, err
	}
	for _, r := range all {
		r.Needed = slices.ContainsFunc(sorted.Values(planned.Users), func(revoked jwt.RevocationList) bool {
			return len(revoked) > 0 && r.User == jwt.All || slices.ContainsFunc(r.target.users, func(user string) bool { return revoked[user] > 0 })
		})
	}
	elsewhere := s.usersElsewhere(records)
	for _, r := range all {
		if s.req.PlanOnly && r.Err == nil { // otherwise the search must not delay the revocation
			r.Err = elsewhere(r.User)
		}
	}
	return s.bareChange(plan, func() error {
		if err := s.deny(denial, &records); err != nil {
			return err
		}
		keydir.WarnOfRevocations(s.env.Notes, s.dir, s.name, s.servers.maxPayload())
		for _, r := range all {
			if r.Err == nil {
				r.Err = cmp.Or(s.confirm(r, account == ""), elsewhere(r.User))
			}
		}
		return nil
	}), s.noteOthers(t, records)
}

// confirm fails unless a revocation has shut its user out. A name covers only the keys that the directory knows.
func (s *Space) confirm(r *Revocation, everywhere bool) error {
	done := "the recorded credentials of " + r.User + " are revoked"
	switch {
	case r.User == jwt.All && everywhere && s.servers.proof.Outdated == nil && !s.writer().Detached:
		return s.endGap(false)
	case !r.target.named:
		return nil
	case s.servers.proof.Outdated != nil:
		return exit.Refused(fmt.Errorf("%s, but %w, and the user may have newer ones", done, keydir.ErrStale),
			"run it again from the copy that last changed the space, or revoke the user's file")
	}
	return CheckGap(s.dir, s.name, s.env.Now(), done)
}

// usersElsewhere returns a function that fails for a key which is not among the space's records, but on record in another space of the
// directory. Revoking it here shuts nobody out.
func (s *Space) usersElsewhere(own []keydir.Issued) func(user string) error {
	here := slice.Group(own, func(i keydir.Issued) string { return i.User })
	spaceOf := sync.OnceValue(func() map[string]string {
		found := map[string]string{}
		names, _ := s.dir.Spaces() // damage in another space must not fail a revocation
		for _, name := range names {
			records, _ := s.dir.Issued(name, s.env.Now())
			records, _ = stillValid(s.dir, name, records)
			for _, i := range records {
				found[i.User] = name
			}
		}
		return found
	})
	return func(user string) error {
		if here[user] != nil || !nkeys.IsValidPublicUserKey(user) || cmp.Or(spaceOf()[user], s.name) == s.name {
			return nil
		}
		return exit.Refused(fmt.Errorf("user %s has a credential of space %s, which a revocation in space %s does not end", user, spaceOf()[user], s.name),
			"run it again with --space "+spaceOf()[user])
	}
}

// ErrStopped is the error of a revocation that was left out because an earlier one failed.
var ErrStopped = errors.New("an earlier one failed")

// noteOthers lists the other credentials of the revoked users. These have their own keys, so they keep working.
func (s *Space) noteOthers(t revokeTarget, records []keydir.Issued) error {
	holders := map[string]bool{}
	for _, cred := range t.given {
		holders[holderOf(cred)] = len(tagsWithout(cred, generations...)) > 0 // without tags the holder is unknown
	}
	names := map[string]bool{} // listed users of one profile may have the same tags
	for _, i := range records {
		if _, revoked := slices.BinarySearch(t.users, i.User); revoked {
			names[i.Name] = true
		}
	}
	others := slice.Filter(records, func(i keydir.Issued) bool {
		_, revoked := slices.BinarySearch(t.users, i.User)
		return !revoked && holders[holderOf(i)] && (len(names) == 0 || names[i.Name] || i.Alias != "" && names[i.Alias])
	})
	others, err := stillValid(s.dir, s.name, others)
	if len(others) > 0 {
		keys := usersOf(others)
		fmt.Fprintf(s.env.Notes, "cotalctl: note: the user has other credentials, which stay valid: %s\n", strings.Join(keys, ", "))
	}
	return err
}

// stillValid returns the credentials whose signing key is trusted, and which are not revoked.
func stillValid(d *keydir.Dir, space string, records []keydir.Issued) ([]keydir.Issued, error) {
	if len(records) == 0 {
		return nil, nil
	}
	all, err := (&accounts.Writer{Dir: d, Space: space}).InOrder()
	byKey := map[string]*jwt.AccountClaims{d.SystemAccount(): d.SystemClaims()}
	for _, a := range all {
		byKey[a.Public] = a.Claims
	}
	return slice.Filter(records, func(i keydir.Issued) bool {
		c := byKey[i.Account]
		return c != nil && c.SigningKeys.Contains(i.Issuer) && !jwtplan.IsRevoked(c.Revocations, i)
	}), err
}

// Untrust removes a signing key that another program or an attacker added, which invalidates all users that it signed. An empty account
// means all accounts.
func (s *Space) Untrust(key, account string) (*Change, error) {
	names, err := s.chosen(account)
	if err != nil {
		return nil, err
	}
	denial := keydir.Denial{Signers: map[string][]string{}}
	for _, name := range names {
		a, err := s.account(name)
		if err != nil {
			return nil, err
		}
		r, err := s.dir.Rotation(s.name, a.Account)
		if err != nil {
			return nil, err
		}
		if r != nil && r.Old == key {
			return nil, exit.Refused(fmt.Errorf("signing key %s is the one that this directory is replacing", key),
				"finish the rotation: cotalctl rotate signing-key --remove-old")
		}
		denial.Signers[a.Public] = []string{key}
	}
	return s.denyChange(denial)
}

// denialOf returns the revocations that the target needs in the named accounts, and in the system account. There "*" revokes each known user
// by key, and only if everywhere is set, because a wildcard would also revoke the directory's own credentials.
func (s *Space) denialOf(t revokeTarget, records []keydir.Issued, names []string, everywhere bool) (keydir.Denial, error) {
	d := keydir.Denial{Users: map[string]jwt.RevocationList{}, Keys: t.users, Given: t.given}
	gap, err := s.dir.Gap(s.name)
	if err == nil {
		err = s.checkCurrent()
	}
	stale := errors.Is(err, keydir.ErrStale)
	if err != nil && !stale {
		return d, err
	}
	known := slices.Concat(t.given, records) // the file's key may have newer credentials, also in other accounts
	of := slice.Group(known, func(i keydir.Issued) string { return i.User })
	of[jwt.All] = known
	add := func(acc *keydir.Account, user string) {
		if at, needed := s.revocationIn(acc, user, of[user], stale || gap.Open(s.env.Now())); needed {
			if d.Users[acc.Public] == nil {
				d.Users[acc.Public] = jwt.RevocationList{}
			}
			d.Users[acc.Public][user] = at
		}
	}
	for _, name := range names {
		acc, err := s.account(name)
		if err != nil {
			return d, err
		}
		for _, user := range t.users {
			add(acc, user)
		}
	}
	system, all := s.dir.System(), everywhere && slices.Contains(t.users, jwt.All)
	for _, i := range known {
		if _, named := slices.BinarySearch(t.users, i.User); (all || named) && s.signedBySystemKey(i) {
			add(system, i.User)
		}
	}
	return d, nil
}

// revocationIn returns the time of a user's revocation in one account. It is needed if the user is unknown, or has an unrevoked credential there. With
// doubt, a revoked one may have been renewed since. Its time is now or the latest known issue time, whichever is later, because a JWT dated
// in the future would otherwise stay valid.
func (s *Space) revocationIn(acc *keydir.Account, user string, known []keydir.Issued, doubt bool) (at int64, needed bool) {
	needed = user == jwt.All || !slices.ContainsFunc(known, func(i keydir.Issued) bool { return i.User == user })
	if _, revoked := acc.RevokedByKey(user); revoked && s.env.batch != nil && !doubt { // a batch that runs again changes nothing
		needed = false
	}
	at = s.env.Now().Unix()
	for _, i := range known {
		if i.Account == acc.Public && (user == jwt.All || i.User == user) {
			at = max(at, i.IssuedAt)
			needed = needed || doubt || !jwtplan.IsRevoked(acc.Claims.Revocations, i)
		}
	}
	return at, needed
}
