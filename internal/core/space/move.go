package space

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// checkMovable keeps a stale directory from beginning a move, which it could not finish.
func (s *Space) checkMovable() error {
	if s.info.Away != "" {
		return nil
	}
	return s.checkCurrent()
}

func checkRunning(env *Env, req Request) error {
	if req.Server != "" {
		return nil
	}
	d, err := keydir.OpenRecords(req.Dir)
	if err != nil {
		return err
	}
	if running, err := d.RunningBroker(env.Context); running != nil || err != nil {
		return err
	}
	return exit.Failed(fmt.Errorf("no broker runs on %s", show.Path(req.Dir)), "start it, or name its servers")
}

// Servers returns the names of the broker's servers, by id.
func (s *Space) Servers() map[string]string { return s.servers.home.Servers }

// FitsOn runs Import's checks against a target broker before a backup exists, and returns the target's servers. It changes nothing, and
// works after s is closed.
func (s *Space) FitsOn(to Request, streams Inventory) (map[string]string, error) {
	if err := checkRunning(s.env, to); err != nil {
		return nil, err
	}
	bundle, err := s.dir.Bundle(s.name)
	if err != nil {
		return nil, err
	}
	keydir.NoteMaxPayload(bundle, s.servers.maxPayload())
	to.PlanOnly, to.Away = true, true
	there := newSpace(s.env, to, toRestore).borrow(s.name, s.info, s.contract, s.topology)
	defer there.Close()
	i := &importer{Space: there, contents: contents{bundle, streams}, note: new(keydir.Restoring)}
	if rec, err := Recorded(to.Dir, s.name); err != nil {
		return nil, err
	} else if rec.Contract != "" {
		i.note.Before = &rec.SpaceInfo // the space exists there, so its streams have already reserved storage
	}
	twins := func() error { return keydir.CheckRestoredTwins(i.dir, i.name, sorted.Keys(bundle.Accounts)) }
	unserved := func() error {
		sameBroker := slices.ContainsFunc(sorted.Keys(s.Servers()), func(id string) bool { return there.Servers()[id] != "" })
		if i.note.Before != nil || sameBroker { // the move drops an old copy, and refuses the other case
			return nil
		}
		return i.checkAccounts()
	}
	if err := target.InTurn(i.setReplicas, i.dropPlacements, i.openDir, twins, i.checkOwners, i.checkSentinel, i.connect, i.checkPushes,
		unserved, i.checkServers, i.checkSystemKeys); err != nil {
		return nil, err
	}
	return there.Servers(), nil
}

// Drop deletes the streams, keys and files of a space that is marked Away. Its accounts stay on the servers, closed. It may be repeated.
func (s *Space) Drop() error {
	if s.info.Away == "" {
		return fmt.Errorf("space %s is in use", s.name)
	}
	note, err := s.dir.Restoring(s.name)
	if err != nil {
		return err
	}
	if note == nil {
		bundle, err := s.dir.Bundle(s.name)
		if err != nil {
			return err
		}
		note = &keydir.Restoring{Mark: s.info.Away, Stage: keydir.RestoreProven, Seeds: sorted.Keys(bundle.Seeds)}
	}
	return s.giveUp(note)
}
