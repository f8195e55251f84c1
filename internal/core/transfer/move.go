package transfer

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// ServerNames returns the names of the broker's servers, by id.
func ServerNames(s *space.Space) map[string]string { return s.Servers.Home.Servers }

// FitsOn runs Import's checks against a target broker before a backup exists, and returns the target's servers. It changes nothing, and
// works after s is closed.
func FitsOn(s *space.Space, to ImportRequest, streams Inventory) (map[string]string, error) {
	if err := space.CheckRunning(s.Env, to.Request); err != nil {
		return nil, err
	}
	bundle, err := s.Dir.Bundle(s.Name)
	if err != nil {
		return nil, err
	}
	keydir.NoteMaxPayload(bundle, s.Servers.MaxPayload())
	to.PlanOnly, to.Away = true, true
	there := space.NewSpace(s.Env, to.Request, space.ToRestore).WithContract(s.Name, s.Info, s.Contract, s.Topology)
	defer there.Close()
	i := &importer{space: there, want: to, contents: contents{bundle, streams}, progress: new(keydir.Restoring)}
	if rec, err := record.Read(to.Dir, s.Name); err != nil {
		return nil, err
	} else if rec.Contract != "" {
		i.progress.Before = &rec.SpaceInfo // the space exists there, so its streams have already reserved storage
	}
	twins := func() error {
		return keydir.CheckRestoredCaseCollisions(i.space.Dir, i.space.Name, sorted.Keys(bundle.Accounts))
	}
	unserved := func() error {
		sameBroker := slices.ContainsFunc(sorted.Keys(ServerNames(s)), func(id string) bool { return ServerNames(there)[id] != "" })
		if i.progress.Before != nil || sameBroker { // the move drops an old copy, and refuses the other case
			return nil
		}
		return i.checkAccounts()
	}
	if err := target.InTurn(i.setReplicas, i.dropPlacements, i.space.OpenDir, twins, i.checkOwners, i.checkSentinel, i.connect, i.checkPushes,
		unserved, i.checkServers, i.checkSystemKeys); err != nil {
		return nil, err
	}
	return ServerNames(there), nil
}

// Drop deletes the streams, keys and files of a space that is marked Away. Its accounts stay on the servers, closed. It may be repeated.
func Drop(s *space.Space) error {
	if s.Info.Away == "" {
		return fmt.Errorf("space %s is in use", s.Name)
	}
	note, err := s.Dir.Restoring(s.Name)
	if err != nil {
		return err
	}
	if note == nil {
		bundle, err := s.Dir.Bundle(s.Name)
		if err != nil {
			return err
		}
		note = &keydir.Restoring{Mark: s.Info.Away, Stage: keydir.RestoreProven, Seeds: sorted.Keys(bundle.Seeds)}
	}
	return undo(s, note)
}
