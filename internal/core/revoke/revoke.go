package revoke

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// User plans to revoke a user in a space that was opened with [space.ToRevoke]. arg is a public key, a .creds or .jwt file, a user's name, or "*"
// for all users. An empty account means every account that the user may be in.
func User(s *space.Space, arg, account string) (*space.Change, error) {
	r := &Revocation{User: arg}
	const stop = false // no other user follows
	change, err := Users(s, []*Revocation{r}, account, stop)
	if err = cmp.Or(r.Err, err); err != nil {
		return nil, err
	}
	apply := change.Apply
	change.Apply = func() error { return cmp.Or(apply(), r.Err) }
	return change, nil
}

// Revocation is one argument of [Users] and its result.
type Revocation struct {
	User   string // in any form that [User] accepts
	Needed bool   // the user was not revoked yet
	Err    error  // why the change leaves the user out; after Apply, also why the user may still have valid credentials

	target revokeTarget
}

// Users plans to revoke many users as [User] does, with one push of each account. With stop, it skips all users after the first failure.
//
// A revocation does not wait for other commands, so the plan may be out of date when it is applied. The change therefore builds the revocation set
// again while the accounts are locked. After the push, it sets Err for each user who may still have a valid credential.
func Users(s *space.Space, all []*Revocation, account string, stop bool) (*space.Change, error) {
	chosen, err := s.ChosenAccounts(account)
	if err != nil {
		return nil, err
	}
	everywhere := account == ""
	atPlan, err := newResolver(s, chosen)
	if err != nil {
		return nil, err
	}
	union := atPlan.resolveAll(all, stop)
	set, err := revocationsOf(s, union, atPlan.records, chosen, everywhere)
	if err != nil || len(union.users) == 0 { // without users, the first argument has failed
		return nil, cmp.Or(err, all[0].Err)
	}
	noteIssuers(s, union)
	if slices.ContainsFunc(all, func(r *Revocation) bool { return r.target.named }) {
		warnOfRecords(s)
	}
	plan, err := planOf(s, set)
	if err != nil {
		return nil, err
	}
	checkOtherSpaces := usersElsewhere(s, atPlan.records)
	for _, r := range all {
		r.Needed = r.isIn(set)
		if s.Request.PlanOnly && r.Err == nil { // a real run searches after the push, so as not to delay the revocation
			r.Err = checkOtherSpaces(r.User)
		}
	}
	resolveAgain := func() (resolved, error) {
		current, err := atPlan.refreshed()
		if err != nil {
			return resolved{}, err
		}
		users := union
		if current != atPlan { // the listed users have changed, so apply may have given a name another key
			users = current.resolveAll(all, stop)
		}
		set, err := revocationsOf(s, users, current.records, chosen, everywhere)
		return resolved{set, current.records}, err
	}
	// The change is "unlogged" because storeAndPush writes the log entry itself.
	change := s.UnloggedChange(plan, func() error {
		if err := cmp.Or(storeAndPush(s, resolveAgain), unfinished(atPlan.listUnread)); err != nil {
			return err
		}
		keydir.WarnOfRevocations(s.Env.Notes, s.Dir, s.Name, s.Servers.MaxPayload())
		for _, r := range all {
			if r.Err == nil {
				r.Err = cmp.Or(conclude(s, r, everywhere), checkOtherSpaces(r.User))
			}
		}
		return nil
	})
	return change, noteOtherCredentials(s, union, atPlan.records)
}

// isIn reports whether a revocation set revokes one of the user's keys.
func (r *Revocation) isIn(set keydir.RevocationSet) bool {
	return slices.ContainsFunc(sorted.Values(set.Users), func(revoked jwt.RevocationList) bool {
		hasKey := slices.ContainsFunc(r.target.users, func(user string) bool { return revoked[user] > 0 })
		return hasKey || (r.User == jwt.All && len(revoked) > 0)
	})
}

// noteIssuers warns that the revoked users can still log in through the plane or the callout, with their secrets or tokens.
func noteIssuers(s *space.Space, t revokeTarget) {
	if s.Info.Plane { // give no advice about the callout's rules: the plane rewrites them at each start
		fmt.Fprintln(s.Env.Notes, "cotalctl: note: the principal's secrets and login tokens stay valid; revoke them with cotalctl login revoke NAME")
	} else if s.Info.Callout {
		fmt.Fprintln(s.Env.Notes, "cotalctl: note: "+apply.TokensStay)
		if slices.Contains(t.users, jwt.All) {
			fmt.Fprintln(s.Env.Notes, "cotalctl: note: if the callout has a reader, logins that require an entry fail until "+
				"cotalctl callout provision renews it")
		}
	}
}

// warnOfRecords warns if the records that a revocation searches may be incomplete. For a plan, it also warns of what would fail the revocation.
func warnOfRecords(s *space.Space) {
	facts := s.Facts()
	rules := []condition.Rule{condition.Warn}
	if facts.PlanOnly {
		rules = append(rules, condition.FailAfter)
		if err := s.CompareRevisions(thisSpaceOnly); errors.Is(err, keydir.ErrSuperseded) { // the plan reports other errors
			facts.Superseded = err
		}
	}
	for _, f := range condition.Read(facts, condition.RevokeByRecord, rules...) {
		s.Servers.Say("warning: " + f.String())
	}
}

// conclude finishes a revocation after the push. A revocation of "*" in all accounts also covers the credentials whose records were lost, so it
// closes the unrecorded period. A name covers only the keys that the directory knows, so conclude fails if that user may still log in.
func conclude(s *space.Space, r *Revocation, everywhere bool) error {
	done := "the recorded credentials of " + r.User + " are revoked"
	allRevoked := r.User == jwt.All && everywhere
	switch {
	case allRevoked && isStored(s):
		const secretsToo = false // the principals' secrets stay valid
		return space.EndUnrecordedPeriod(s, secretsToo)
	case !r.target.named: // a key, a file or "*" is revoked even if its record cannot be read
		return nil
	case r.target.unread != nil: // a record could not be read, and it may be this user's
		return exit.Refused(fmt.Errorf("%s, but %w", done, r.target.unread), exit.Advice(r.target.unread))
	}
	if err := condition.FailureAfter(s.Facts(), condition.RevokeByRecord, done); err != nil {
		return err
	}
	left, err := unrevoked(s, r.target.unsure, r.target) // credentials that may belong to the same user
	if len(left) > 0 {
		return exit.Refused(fmt.Errorf("%s, but the profile has changed, and %s may be the same user", done, minted.Describe(left[0])),
			"if so, revoke these keys too: "+strings.Join(minted.Keys(left), ", "))
	}
	return err
}

// isStored reports whether the directory's accounts got the revocation. They do not if the directory is superseded, or another run may be editing it.
func isStored(s *space.Space) bool { return s.Servers.Result.Superseded == nil && !s.Writer().PushOnly }

// usersElsewhere returns a function that fails for a key which only another space of the directory has on record: revoking it here has no effect.
func usersElsewhere(s *space.Space, own []keydir.Issued) func(user string) error {
	here := slice.Group(own, func(i keydir.Issued) string { return i.User })
	spaceOf := sync.OnceValue(func() map[string]string {
		found := map[string]string{}
		names, _ := s.Dir.Spaces() // damage in another space must not fail a revocation
		for _, name := range names {
			records, _ := s.Dir.Issued(name, s.Env.Now())
			records, _ = minted.StillValid(s.Dir, name, records)
			for _, i := range records {
				found[i.User] = name
			}
		}
		return found
	})
	return func(user string) error {
		if here[user] != nil || !nkeys.IsValidPublicUserKey(user) {
			return nil
		}
		other := spaceOf()[user]
		if other == "" || other == s.Name {
			return nil
		}
		return exit.Refused(fmt.Errorf("user %s has a credential of space %s, which a revocation in space %s does not end",
			user, other, s.Name), "run it again with --space "+other)
	}
}

// ErrStopped is the error of a revocation that was left out because an earlier one failed.
var ErrStopped = errors.New("an earlier one failed")

// noteOtherCredentials prints the other credentials of users who were revoked by file. These have their own keys, so they keep working.
func noteOtherCredentials(s *space.Space, t revokeTarget, records []keydir.Issued) error {
	if len(t.given) == 0 {
		return nil
	}
	holders := minted.HoldersOf(s.Contract, records)
	onRecord := slice.Group(records, func(i keydir.Issued) string { return i.User })
	var identified []keydir.Issued
	for _, cred := range t.given {
		if recorded := onRecord[cred.User]; recorded != nil { // a record also has the user's name
			cred = recorded[0]
		}
		if !holders.Anonymous(cred) {
			identified = append(identified, cred)
		}
	}
	same, unsure := holders.Same(identified...)
	others, err := unrevoked(s, append(same, unsure...), t)
	if len(others) > 0 {
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: the user has other credentials, which stay valid: %s\n", strings.Join(minted.Keys(others), ", "))
	}
	return err
}

// SigningKey plans to remove a signing key that another program or an attacker added, which invalidates its users. account "" means all accounts.
func SigningKey(s *space.Space, key, account string) (*space.Change, error) {
	names, err := s.ChosenAccounts(account)
	if err != nil {
		return nil, err
	}
	set := keydir.RevocationSet{Signers: map[string][]string{}}
	for _, name := range names {
		a, err := s.Account(name)
		if err != nil {
			return nil, err
		}
		rotation, err := s.Dir.Rotation(s.Name, a.Account)
		if err != nil {
			return nil, err
		}
		if rotation != nil && rotation.Old == key {
			return nil, exit.Refused(fmt.Errorf("signing key %s is the one that this directory is replacing", key),
				"finish the rotation: cotalctl rotate signing-key --remove-old")
		}
		set.Signers[a.Public] = []string{key}
	}
	return changeOf(s, set)
}

// Credentials revokes credentials at once, and fails unless every server has the revocation.
func Credentials(s *space.Space, records []keydir.Issued) error {
	t := revokeTarget{users: minted.Keys(records), given: records}
	resolve := func() (resolved, error) {
		const everywhere = false // matters only for "*"
		set, err := revocationsOf(s, t, nil, s.Topology.Accounts, everywhere)
		return resolved{set, records}, err
	}
	planned, err := resolve()
	if err == nil {
		_, err = planOf(s, planned.set) // planOf refuses an account that would be too large
	}
	if err != nil {
		return err
	}
	if err := storeAndPush(s, resolve); err != nil {
		return err
	}
	if err := s.MissedServers(); err != nil {
		return fmt.Errorf("only these servers refuse the credentials so far: %s; %w", strings.Join(s.Servers.Reached(), ", "), err)
	}
	return nil
}

// unrevoked returns the credentials that are valid, and that the revocation of t leaves valid.
func unrevoked(s *space.Space, creds []keydir.Issued, t revokeTarget) ([]keydir.Issued, error) {
	return minted.StillValid(s.Dir, s.Name, slice.Filter(creds, func(i keydir.Issued) bool {
		_, revoked := slices.BinarySearch(t.users, i.User)
		return !revoked
	}))
}
