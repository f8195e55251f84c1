package transfer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// Adopt plans to continue with a superseded directory, because the copy of it that last changed the accounts is lost. The change keeps the lost
// copy's revocations, and brings back no signing key that the servers have dropped. A directory is superseded if another copy of it has written
// a later revision of an account to the servers. If that is not the case, the change only pushes the accounts.
func Adopt(s *space.Space) (*space.Change, error) {
	if !s.Provisioned() {
		return nil, exit.Usage(fmt.Errorf("there is no space %s to adopt", s.Name), "leave --adopt out")
	}
	stored, serverJWTsOf := map[string]*keydir.Account{}, map[string][]string{}
	var superseded error
	for _, name := range s.Topology.Accounts {
		a, serverJWTs, err := s.AccountWithServerJWTs(name)
		if err == nil {
			err = s.Dir.CheckSigned(a, serverJWTs) // CheckCurrent ignores the revisions of another operator
		}
		if err != nil {
			return nil, err
		}
		stored[name], serverJWTsOf[name] = a, serverJWTs
		superseded = cmp.Or(superseded, s.Dir.CheckCurrent(a, serverJWTs))
	}
	if !errors.Is(superseded, keydir.ErrSuperseded) { // it is nil, or another error of the check
		return adoption(s, nil, s.Servers.PushAndVerify), superseded
	}
	since := s.Env.Now() // becomes the time of the directory's oldest account JWT; later credentials may be unknown
	var actions []provision.Action
	var removedKeys []string
	for _, name := range s.Topology.Accounts {
		a, serverJWTs := stored[name], serverJWTsOf[name]
		since = time.Unix(min(since.Unix(), a.Claims.IssuedAt), 0)
		action := provision.Action{Kind: provision.KindAccount, Name: s.AccountLabel(name), Account: name, Action: provision.Update,
			Diff: []string{"gets this directory's permissions, and keeps all revocations"}}
		if errors.Is(s.Dir.CheckCurrent(a, serverJWTs), keydir.ErrBlocked) {
			action.Diff = append(action.Diff, "admits its users again, although another copy has closed it for a move or restore",
				"if the space now runs on other servers too, the messages of the two will differ")
		}
		newest, _ := s.Dir.Newest(a, serverJWTs, s.Env.Now())
		for _, key := range sorted.Keys(a.Claims.SigningKeys) {
			if newest != "" && !keydir.ListsSigningKey(newest, key) {
				removedKeys = append(removedKeys, key)
				action.Diff = append(action.Diff, "signing key "+key+" stays removed")
			}
		}
		actions = append(actions, action)
	}
	return adoption(s, actions, func() error { return adopt(s, since, removedKeys) }), nil
}

// adoption returns a change that also forgets that an earlier run has found the directory superseded. Those servers may be gone.
func adoption(s *space.Space, actions []provision.Action, apply func() error) *space.Change {
	return s.AccountChange(space.NewPlan(s.Name, actions...), func() error {
		err := apply()
		if err == nil {
			keydir.SupersededFlag.Set(s.Dir, s.Name, false)
		}
		return err
	})
}

// adopt records that credentials issued after since may be unknown, replaces or drops the keys that the servers have removed, and pushes the
// accounts. It raises their revisions last, so that the directory is still superseded after a kill.
func adopt(s *space.Space, since time.Time, removedKeys []string) error {
	if err := space.BeginUnrecordedPeriod(s, since); err != nil {
		return err
	}
	specs := space.NewSpecBuilder(s.Env, s.Loaded, space.AccountEdit{Adopt: true})
	for _, name := range s.Topology.Accounts {
		if err := replaceRemovedKeys(s, specs, name, removedKeys); err != nil {
			return err
		}
	}
	s.Info.Scoped = slice.Filter(s.Info.Scoped, func(k keydir.ScopedKey) bool { return !slices.Contains(removedKeys, k.Key) })
	if err := s.WriteRecord(); err != nil {
		return err
	}
	accountPlan, err := space.PlanAccounts(s, space.AccountEdit{Adopt: true, Dropped: removedKeys})
	if err != nil {
		return err
	}
	return accountPlan.Sync()
}

// replaceRemovedKeys rotates an account's signing key, in the directory only, until none of its unscoped keys is in removedKeys. That can take
// two rounds: the first finishes a rotation that is in progress, and the servers may have dropped that rotation's new key too.
func replaceRemovedKeys(s *space.Space, specs *space.SpecBuilder, name string, removedKeys []string) error {
	for {
		account, err := s.Account(name)
		if err != nil {
			return err
		}
		rotation, err := s.Dir.Rotation(s.Name, account.Account)
		if err != nil {
			return err
		}
		oldKey := cmp.Or(rotation, &keydir.Rotation{}).Old // "" if no rotation is in progress
		hasRemovedKey := slices.Contains(removedKeys, account.Signing) || slices.Contains(removedKeys, oldKey)
		if !hasRemovedKey {
			return nil
		}
		spec := specs.Spec(name)
		if spec.Rotation, err = s.Dir.BeginRotation(spec.AccountSpec); err != nil {
			return err
		}
		for _, dropOld := range []bool{false, true} { // first add the new key, then drop the old one
			spec.DropOld = dropOld
			if err := space.WriteAccounts(s, spec); err != nil {
				return err
			}
		}
		if err := s.Dir.EndRotation(s.Name, spec.Account); err != nil {
			return err
		}
	}
}
