package transfer

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// ServerNames returns the names of the broker's servers, by id.
func ServerNames(s *space.Space) map[string]string { return s.Servers.Primary.Servers }

// FitsOn runs the checks of [Import] against the destination of a move, before a backup exists. It returns the destination's [ServerNames]. It
// changes nothing, and works after s is closed.
func FitsOn(s *space.Space, to ImportRequest, streams Inventory) (map[string]string, error) {
	if err := space.CheckRunning(s.Env, to.Request); err != nil {
		return nil, err
	}
	bundle, err := s.Dir.Bundle(s.Name)
	if err != nil {
		return nil, err
	}
	keydir.NoteMaxPayload(bundle, s.Servers.MaxPayload())
	to.PlanOnly = true
	to.Away = true // accept a space that is marked as migrating there
	dest := space.NewSpace(s.Env, to.Request, space.ToRestore).WithContract(s.Name, s.Info, s.Contract, s.Topology)
	defer dest.Close()
	rec, err := record.Read(to.Dir, s.Name)
	if err != nil {
		return nil, err
	}
	progress := &keydir.Restoring{}
	if rec.Contract != "" {
		progress.Before = &rec.SpaceInfo // the space exists there, so its streams have already reserved storage
	}
	dest.Info.Replicas = cmp.Or(to.Replicas, dest.Info.Replicas)
	if streams, err = adaptStreams(dest, to, streams); err != nil {
		return nil, err
	}
	i := &importer{space: dest, want: to, contents: contents{bundle, streams}, progress: progress}
	if err := target.InTurn(dest.OpenDir, i.checkNames, i.connect, i.checkPushes); err != nil {
		return nil, err
	}
	sameBroker := slices.ContainsFunc(sorted.Keys(ServerNames(s)), func(id string) bool { return ServerNames(dest)[id] != "" })
	hasOldCopy := progress.Before != nil
	// In these two cases the accounts are on the servers already, and the move handles that: it drops an old copy, and refuses the same broker.
	if !hasOldCopy && !sameBroker {
		if err := i.checkAccounts(); err != nil {
			return nil, err
		}
	}
	if _, err := i.checkServers(); err != nil {
		return nil, err
	}
	return ServerNames(dest), i.checkSystemKeys()
}

// Drop deletes the streams, keys and files of a space that is marked as migrating. Its accounts stay on the servers, blocked. It is idempotent.
func Drop(s *space.Space) error {
	if s.Info.Away == "" { // it has no migrating mark
		return fmt.Errorf("space %s is in use", s.Name)
	}
	progress, err := s.Dir.Restoring(s.Name)
	if err != nil {
		return err
	}
	if progress == nil { // describe the space as a finished restore into a new directory, so that undo removes all of it
		bundle, err := s.Dir.Bundle(s.Name)
		if err != nil {
			return err
		}
		progress = &keydir.Restoring{Mark: s.Info.Away, Stage: keydir.RestoreProven, Seeds: sorted.Keys(bundle.Seeds)}
	}
	return undo(s, progress)
}
