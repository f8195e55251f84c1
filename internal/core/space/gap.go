package space

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
)

// CheckGap fails while credentials that the directory has no record of may be valid, as after a restore. A command that revokes by name
// calls it after its work. done says what that command has achieved.
func CheckGap(d *keydir.Dir, space string, now time.Time, done string) error {
	g, err := d.Gap(space)
	if err != nil || !g.Open(now) {
		return err
	}
	return exit.Refused(fmt.Errorf("%s, but %s", done, describeGap(g)),
		`revoke each such file with cotalctl revoke FILE; or end all credentials of the space with cotalctl revoke "*", and issue them again`)
}

func describeGap(g keydir.Gap) string {
	stamp := func(at int64) string { return textfmt.Stamp(time.Unix(at, 0)) }
	return fmt.Sprintf("credentials that were issued between %s and %s are not on record, and may work until %s",
		stamp(g.From), stamp(g.To), stamp(g.Until))
}

// beginGap records that the directory does not know what was issued since a time.
func (s *Space) beginGap(since time.Time) error {
	now, longest := s.env.Now(), time.Duration(0)
	for _, p := range s.contract.Profiles {
		if !mintedWithDirectory(s.contract, s.topology, p) {
			longest = max(longest, p.Lifetime.Max, p.Lifetime.Default)
		}
	}
	return s.editGap(func(g *keydir.Gap) {
		if !g.Open(now) || since.Unix() < g.From {
			g.From = since.Unix()
		}
		g.To, g.Until = now.Unix(), max(g.Until, now.Add(longest).Unix())
		fmt.Fprintf(s.env.Notes, "cotalctl: warning: space %s: %s; see cotalctl explain backup#clean-up-after-a-restore\n", s.name, describeGap(*g))
	})
}

func (s *Space) editGap(change func(*keydir.Gap)) error {
	return s.update(func(accounts.Record) error { return s.dir.EditGap(s.name, change) })
}

// endGap follows the revocation of all users in the space's accounts. A policy's users in the system account end with their keys, because
// "*" would revoke the directory's own credentials there.
func (s *Space) endGap(secretsToo bool) error {
	if g, err := s.dir.Gap(s.name); err != nil || !g.Open(s.env.Now()) && !secretsToo {
		return err
	}
	e, err := s.editSystem()
	if err != nil {
		return err
	}
	for _, held := range e.held {
		for role, scope := range keydir.ScopesByRole(held, systemRole(s.name, "")) {
			e.next.SigningKeys.Remove(scope.Key)
			e.actions = append(e.actions, systemKeyAction(role, provision.Delete))
		}
	}
	if err := s.checkSystem(e); err != nil {
		return err
	} else if err := s.applySystem(e); err != nil {
		return err
	} else if len(e.actions) > 0 {
		fmt.Fprintln(s.env.Notes, "cotalctl: note: the policy's keys in the system account are removed: apply the policy, and mint their users again")
	}
	return s.editGap(func(g *keydir.Gap) {
		if *g = (keydir.Gap{Ended: g.Ended}); secretsToo {
			g.Ended = s.env.Now().Unix()
		}
	})
}

// settleCredentials ends all credentials if the request says so, and otherwise records the gap since the backup. The directory that has
// made the backup has no gap, unless the space has a plane: the plane's ledger is in the restored streams.
func (i *importer) settleCredentials() error {
	if !i.note.EndCredentials {
		if i.note.Keep && !i.note.Partial && !i.info.Plane {
			return nil
		}
		return i.beginGap(i.backup.Manifest.Began)
	}
	now := i.env.Now()
	specs := slice.Map(i.topology.Accounts, func(name string) keydir.AccountSpec {
		return keydir.AccountSpec{Space: i.name, Account: keydir.AccountID(i.topology.Accounts, name), Now: now, Keep: true,
			Claims: func(c *jwt.AccountClaims) { c.RevokeAt(jwt.All, now) }}
	})
	if err := (&accountUpdate{Space: i.Space}).ensure(specs...); err != nil {
		return err
	}
	issued, err := i.dir.Issued(i.name, now)
	if err != nil {
		return err
	}
	for _, name := range holderNames(issued) {
		fmt.Fprintf(i.env.Notes, "cotalctl: note: %s needs a new credential\n", name)
	}
	if len(i.contract.Users) > 0 {
		fmt.Fprintln(i.env.Notes, "cotalctl: note: a listed user gets one from cotalctl apply --renew NAME, and all of a profile with --renew PROFILE --force")
	}
	if i.info.Callout && !i.info.Plane {
		fmt.Fprintln(i.env.Notes, "cotalctl: note: the callout admits nobody until you run cotalctl callout provision, and restart it")
	}
	return i.endGap(true)
}

// checkCurrent fails with [keydir.ErrStale] if another copy of the directory has changed one of the space's accounts.
func (s *Space) checkCurrent() error {
	for _, name := range s.topology.Accounts {
		a, held, err := s.withHeld(name)
		if err == nil {
			err = s.dir.CheckCurrent(a, held)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// withHeld returns an account and the servers' JWTs of it.
func (s *Space) withHeld(name string) (*keydir.Account, []string, error) {
	a, err := s.account(name)
	if err != nil {
		return nil, nil, err
	}
	held, err := s.servers.held(a.Public)
	return a, held, err
}

// Adopt plans to go on with a stale directory, because the copy that changed the accounts is lost. It keeps that copy's revocations, and
// brings back no signing key that the servers have dropped.
func (s *Space) Adopt() (*Change, error) {
	if !s.provisioned() {
		return nil, exit.Usage(fmt.Errorf("there is no space %s to adopt", s.name), "leave --adopt out")
	}
	own, heldOf := map[string]*keydir.Account{}, map[string][]string{}
	var outdated error
	for _, name := range s.topology.Accounts {
		a, held, err := s.withHeld(name)
		if err == nil {
			err = s.dir.CheckSigned(a, held) // CheckCurrent ignores the revisions of another operator
		}
		if err != nil {
			return nil, err
		}
		own[name], heldOf[name], outdated = a, held, cmp.Or(outdated, s.dir.CheckCurrent(a, held))
	}
	if !errors.Is(outdated, keydir.ErrStale) {
		return s.accountChange(newPlan(s.name), s.servers.converge), outdated
	}
	u, since := &accountUpdate{Space: s, edit: accountEdit{adopt: true}}, s.env.Now()
	var actions []provision.Action
	var gone []string
	for _, name := range s.topology.Accounts {
		a, held := own[name], heldOf[name]
		since = time.Unix(min(since.Unix(), a.Claims.IssuedAt), 0)
		action := provision.Action{Kind: provision.KindAccount, Name: s.accountLabel(name), Account: name, Action: provision.Update,
			Diff: []string{"gets this directory's permissions, and keeps all revocations"}}
		newest, _ := s.dir.Newest(a, held, s.env.Now())
		for _, key := range sorted.Keys(a.Claims.SigningKeys) {
			if newest != "" && !keydir.SignedBy(newest, key) {
				gone, action.Diff = append(gone, key), append(action.Diff, "signing key "+key+" stays removed")
			}
		}
		actions = append(actions, action)
	}
	return s.accountChange(newPlan(s.name, actions...), func() error { return u.adopt(since, gone) }), nil
}

// adopt raises the revisions last, so that the directory is still stale after a kill.
func (u *accountUpdate) adopt(since time.Time, gone []string) error {
	if err := u.beginGap(since); err != nil {
		return err
	}
	for _, name := range u.topology.Accounts {
		if err := u.replaceGone(name, gone); err != nil {
			return err
		}
	}
	u.edit.dropped = gone
	u.info.Scoped = slices.DeleteFunc(slices.Clone(u.info.Scoped), func(k keydir.ScopedKey) bool { return slices.Contains(gone, k.Key) })
	return target.InTurn(u.writeRecord, u.inspectAccounts, u.syncAccounts)
}

// replaceGone rotates an account's signing key, in the directory only, until none of its unscoped keys is in gone.
func (u *accountUpdate) replaceGone(name string, gone []string) error {
	for {
		k, err := u.keyRotation(name)
		if err != nil {
			return err
		}
		if old := cmp.Or(k.rotation, &keydir.Rotation{}).Old; !slices.Contains(gone, k.account.Signing) && !slices.Contains(gone, old) {
			return nil
		}
		spec := u.accountSpec(name)
		if spec.Rotation, err = u.dir.BeginRotation(spec); err != nil {
			return err
		}
		for _, spec.DropOld = range []bool{false, true} {
			if err := u.ensure(spec); err != nil {
				return err
			}
		}
		if err := u.dir.EndRotation(u.name, spec.Account); err != nil {
			return err
		}
	}
}
