package space

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// revocation invalidates a user's credentials that were issued up to a time.
type revocation struct {
	user, account string // public keys
	at            time.Time
}

// Revoke plans to revoke a user. arg is a public key, a .creds or .jwt file, the name of a policy's user, or "*" for all users. An empty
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
	Err    error  // why the user is left out of the change or, after Apply, that a server still admits it

	target revokeTarget
}

// RevokeAll is Revoke for many users, with one push of each account. If stop is true, it skips all users after the first failure.
func (s *Space) RevokeAll(all []*Revocation, account string, stop bool) (*Change, error) {
	names, err := s.chosen(account)
	if err != nil {
		return nil, err
	}
	records, err := s.dir.Issued(s.name, s.env.Now())
	if err != nil {
		return nil, err
	}
	roster, err := s.dir.Roster(s.name)
	if err != nil {
		return nil, err
	}
	t := s.findTargets(all, names, records, roster, stop)
	if len(t.users) == 0 {
		return nil, all[0].Err
	}
	if s.info.Plane { // the plane rewrites its logins file at each start, so a rule there would not last
		fmt.Fprintln(s.env.Notes, "cotalctl: note: the principal's secrets and login tokens stay valid; revoke them with cotalctl login revoke NAME")
	} else if s.info.Callout {
		fmt.Fprintln(s.env.Notes, "cotalctl: note: "+apply.TokensStay)
	}
	known := slices.Concat(t.given, records) // the file's key may have newer credentials, also in other accounts
	u, err := s.planRevocations(t.users, known, names)
	if err != nil {
		return nil, err
	}
	u.noteOthers(t, records)
	system, err := s.revokeInSystem(t.users, account, known)
	if err != nil {
		return nil, err
	}
	u.markNeeded(all, system)
	return s.newChange(newPlan(s.name, append(u.accountUpdates(), system.actions...)...), func() error {
		if err := u.recordRevoked(t, roster); err != nil {
			return err
		}
		if err := errors.Join(u.syncAccounts(), s.applySystem(system)); err != nil {
			return err
		}
		for _, r := range all {
			if r.Err == nil {
				r.Err = u.confirm(r, account == "")
			}
		}
		return nil
	}), nil
}

// confirm fails unless a revocation has shut its user out. A name covers only the keys that the directory knows.
func (u *accountUpdate) confirm(r *Revocation, everywhere bool) error {
	done := "the recorded credentials of " + r.User + " are revoked"
	switch {
	case r.target.file != "":
		return u.checkKeptOut(r.target.file)
	case r.User == jwt.All && everywhere && !u.edit.stale:
		return u.endGap(false)
	case !r.target.named:
		return nil
	case u.edit.stale:
		return exit.Refused(fmt.Errorf("%s, but %w, and the user may have newer ones", done, keydir.ErrStale),
			"run it again from the copy that last changed the space, or revoke the user's file")
	}
	return CheckGap(u.dir, u.name, u.env.Now(), done)
}

// ErrStopped is the error of a revocation that was left out because an earlier one failed.
var ErrStopped = errors.New("an earlier one failed")

func (u *accountUpdate) markNeeded(all []*Revocation, system *systemEdit) {
	needed := map[string]bool{}
	for _, r := range slices.Concat(sorted.Values(u.edit.revoke)...) {
		needed[r.user] = true
	}
	for _, r := range all {
		r.Needed = len(system.actions) > 0 || slices.ContainsFunc(r.target.users, func(user string) bool { return needed[user] })
	}
}

// recordRevoked records how long each revocation is needed, and which listed users apply must not renew.
func (u *accountUpdate) recordRevoked(t revokeTarget, roster *keydir.Roster) error {
	var users []string
	for _, r := range slices.Concat(sorted.Values(u.edit.revoke)...) {
		users = append(users, r.user)
		for _, m := range roster.Users {
			m.Revoked = m.Revoked || r.account == m.Newest().Account && (r.user == jwt.All || r.user == m.Newest().User)
		}
	}
	for _, i := range roster.Ended { // a killed apply may have been about to replace it
		if roster.Users[i.Name] == nil && slices.Contains(t.users, i.User) {
			roster.Users[i.Name] = &keydir.Member{Issued: []keydir.Issued{i}, Revoked: true}
		}
	}
	if err := u.dir.WriteRoster(u.name, roster, u.env.Now()); err != nil {
		return err
	}
	return u.dir.RecordRevoked(u.name, users, t.given, u.env.Now())
}

// noteOthers lists the other credentials of the revoked users. These have their own keys, so they keep working.
func (u *accountUpdate) noteOthers(t revokeTarget, records []keydir.Issued) {
	holders := map[string]bool{}
	for _, cred := range t.given {
		holders[holderOf(cred)] = len(tagsWithout(cred, generations...)) > 0 // without tags the holder is unknown
	}
	var others []string
	for _, i := range records {
		if _, revoked := slices.BinarySearch(t.users, i.User); !revoked && holders[holderOf(i)] && !u.alreadyRevoked(i) {
			others = append(others, i.User)
		}
	}
	if len(others) > 0 {
		slices.Sort(others)
		fmt.Fprintf(u.env.Notes, "cotalctl: note: the user has other credentials, which stay valid: %s\n", strings.Join(slices.Compact(others), ", "))
	}
}

func (u *accountUpdate) alreadyRevoked(i keydir.Issued) bool {
	return slices.ContainsFunc(u.accounts, func(acc accountState) bool {
		return acc.had != nil && acc.had.Public == i.Account && jwtplan.IsRevoked(acc.had.Claims.Revocations, i)
	})
}

// Untrust removes a signing key that another program or an attacker added, which invalidates all users that it signed. An empty account
// means all accounts.
func (s *Space) Untrust(key, account string) (*Change, error) {
	names, err := s.chosen(account)
	if err != nil {
		return nil, err
	}
	untrust := map[string][]string{}
	for _, name := range names {
		r, err := s.dir.Rotation(s.name, keydir.AccountID(s.topology.Accounts, name))
		if err != nil {
			return nil, err
		}
		if r != nil && r.Old == key {
			return nil, exit.Refused(fmt.Errorf("signing key %s is the one that this directory is replacing", key),
				"finish the rotation: cotalctl rotate signing-key --remove-old")
		}
		untrust[name] = []string{key}
	}
	u, err := s.planAccounts(accountEdit{untrust: untrust, keep: true})
	if err != nil {
		return nil, err
	}
	return s.newChange(newPlan(s.name, u.accountUpdates()...), u.syncAccounts), nil
}

// planRevocations plans to revoke the users in the named accounts.
func (s *Space) planRevocations(users []string, known []keydir.Issued, names []string) (*accountUpdate, error) {
	gap, err := s.dir.Gap(s.name)
	if err == nil {
		err = s.checkCurrent()
	}
	stale := errors.Is(err, keydir.ErrStale)
	if err != nil && !stale {
		return nil, err
	}
	out, of := map[string][]revocation{}, map[string][]keydir.Issued{jwt.All: known}
	for _, i := range known {
		of[i.User] = append(of[i.User], i)
	}
	for _, name := range names {
		acc, err := s.account(name)
		if err != nil {
			return nil, err
		}
		for _, user := range users {
			if r, needed := s.revocationIn(acc, user, of[user], stale || gap.Open(s.env.Now())); needed {
				out[name] = append(out[name], r)
			}
		}
	}
	return s.planAccounts(accountEdit{revoke: out, stale: stale, keep: true})
}

// revocationIn returns a user's revocation in one account. It is needed if the user is unknown, or has an unrevoked credential there. With
// doubt, a revoked one may have been renewed since. Its time is now or the latest known issue time, whichever is later, because a JWT dated
// in the future would otherwise stay valid.
func (s *Space) revocationIn(acc *keydir.Account, user string, known []keydir.Issued, doubt bool) (r revocation, needed bool) {
	needed = user == jwt.All || !slices.ContainsFunc(known, func(i keydir.Issued) bool { return i.User == user })
	if _, revoked := acc.Claims.Revocations[user]; revoked && s.env.batch != nil && !doubt { // a batch that runs again changes nothing
		needed = false
	}
	at := s.env.Now().Unix()
	for _, i := range known {
		if i.Account == acc.Public && (user == jwt.All || i.User == user) {
			at = max(at, i.IssuedAt)
			needed = needed || doubt || !jwtplan.IsRevoked(acc.Claims.Revocations, i)
		}
	}
	return revocation{user: user, account: acc.Public, at: time.Unix(at, 0)}, needed
}

// checkKeptOut fails if any server still admits the credential in file.
func (s *Space) checkKeptOut(file string) error {
	opts, _, err := connect.File(file)
	if err != nil {
		return nil //nolint:nilerr // a bare JWT cannot connect
	}
	for _, url := range strings.Split(s.dialer.url, ",") {
		nc, err := connect.To(s.env.Context, url, append(opts, s.dialer.options()...)...)
		if err == nil {
			nc.Close()
			return exit.Failed(fmt.Errorf("server %s still accepts the revoked user", connect.Redacted(url)),
				"run it again; check with cotalctl doctor that the server is part of the cluster")
		}
	}
	return nil
}
