package revoke

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// changeOf plans a revocation set that does not depend on the listed users, and so need not be built again under the lock.
func changeOf(s *space.Space, set keydir.RevocationSet) (*space.Change, error) {
	plan, err := planOf(s, set)
	if err != nil {
		return nil, err
	}
	fixed := resolved{set: set, records: minted.Valid(s.Loaded, s.Env.Now())}
	return s.UnloggedChange(plan, func() error { return storeAndPush(s, func() (resolved, error) { return fixed, nil }) }), nil
}

// resolved is a revocation set with the records that it was derived from.
type resolved struct {
	set     keydir.RevocationSet
	records []keydir.Issued // the change log names each of these credentials that the set revokes
}

// planOf returns the plan of a revocation set. The plan also lists earlier changes that were not pushed to the servers yet.
func planOf(s *space.Space, set keydir.RevocationSet) (*provision.Plan, error) {
	var inspected []space.AccountState
	for _, name := range s.Topology.Accounts {
		acc, err := inspect(s, name, set)
		if err != nil {
			return nil, err
		}
		inspected = append(inspected, acc)
	}
	if !s.Servers.NoServer {
		const adopt = false                          // only provision space --adopt may continue with a superseded directory
		callout, _ := space.InspectCallout(s, adopt) // the push reports the error, after the revocation
		inspected = append(inspected, callout...)
	}
	system, err := s.EditSystem()
	if err == nil {
		err = system.PlanPush(set.Users[s.Dir.SystemAccount()])
	}
	if err != nil {
		return nil, err
	}
	actions := space.NewAccountPlan(s, inspected...).Actions()
	return space.NewPlan(s.Name, append(actions, system.Actions...)...), nil
}

// inspect plans the change of one account. If no server runs, or the directory is superseded or damaged, the plan shows only the revocations.
func inspect(s *space.Space, name string, set keydir.RevocationSet) (space.AccountState, error) {
	a, serverJWTs, err := s.AccountWithServerJWTs(name)
	if err != nil {
		return space.AccountState{}, err
	}
	spec := space.Spec{AccountSpec: accounts.RevocationSpec(a, set, nil, s.Env.Now())}
	spec.MaxJWT = s.Servers.MaxPayload()
	if isCurrent := s.Dir.CheckCurrent(a, serverJWTs) == nil; isCurrent && !s.Servers.NoServer {
		if acc, err := space.InspectAccount(s, name, spec); !errors.Is(err, keydir.ErrDamaged) {
			return acc, err
		}
	}
	acc := space.AccountState{Name: name, Spec: spec, Change: keydir.None, Diff: slices.Concat(
		slice.Map(sorted.Keys(set.Users[a.Public]), func(user string) string { return "revocations: + " + user }),
		slice.Map(set.Signers[a.Public], func(key string) string { return "signing_keys: - " + key }))}
	if len(acc.Diff) > 0 {
		acc.Change = keydir.Update
	}
	_, err = s.Dir.PlanAccount(spec.AccountSpec)                    // PlanAccount refuses to remove the directory's own keys
	if errors.Is(err, keydir.ErrDamaged) && len(set.Signers) == 0 { // storeAndPush reports it, after the push
		return acc, nil
	}
	return acc, err
}

// storeAndPush calls resolve while the accounts are locked, stores the revocation set and logs it. It then pushes the accounts: first to
// the servers that have answered, then to the directory's other brokers, and last to the servers that are slow.
func storeAndPush(s *space.Space, resolve func() (resolved, error)) error {
	var entry changelog.Entry
	writer := s.Writer()
	err := writer.Revoke(s.Env.Context, func() (keydir.RevocationSet, error) {
		if err := s.ReadRecord(); err != nil { // a move may have begun
			return keydir.RevocationSet{}, err
		}
		result, err := resolve()
		entry = logEntry(s, result.set, result.records)
		// Detached means that the directory is a team's shared copy (docs/team.md), which a run on another machine may be changing. This run
		// then saves only the revocation set. So the set carries the log entry, and a later run appends it to the log.
		if s.Request.Detached {
			entry.Late = true
			line, _ := entry.Line(s.Env.Now()) // cannot fail: the entry has only strings and numbers
			result.set.Log = string(line)
		}
		return result.set, err
	})
	if err != nil {
		return err
	}
	revokesAny := len(entry.Ended)+len(entry.Items) > 0 // revoked credentials, and removed signing keys
	if revokesAny && !entry.Late {
		changelog.Warn(s.Env.Notes, changelog.Append(record.Folder(s.Dir, s.Name), s.Env.Now(), entry))
	}
	servers := &s.Servers
	if err := target.InTurn(servers.AwaitOwnBroker, servers.PushToLinked, servers.PushToRest, servers.NoteSilent); err != nil {
		return err
	}
	systemNotStored := servers.Result.SystemAhead && writer.RevokesInSystem() // SystemAhead: the servers have a later system account
	notStored := servers.Result.Superseded != nil || systemNotStored
	switch {
	case revokesAny && errors.Is(servers.Result.Superseded, keydir.ErrBlocked):
		fmt.Fprintln(s.Env.Notes, "cotalctl: note: only these servers have the revocation; if the space has moved, its new servers still admit the user")
	case revokesAny && notStored:
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: %s is out of date, so only the servers have the revocation; "+
			"the next run from the current copy records it\n", show.Path(s.Request.Dir))
	}
	return unfinished(writer.Damage)
}

// unfinished returns the error of a revocation that has gone on without a damaged file, or nil if damage is nil.
func unfinished(damage error) error {
	if damage == nil {
		return nil
	}
	return exit.Failed(fmt.Errorf("the revocation may be incomplete, and must be run again after a repair: %w", damage), exit.Advice(damage))
}
