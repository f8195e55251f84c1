package move

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/transfer"
)

// The steps that other code refers to.
const (
	stepRelease = "release"
	stepCopy    = "copy"
	stepProve   = "prove"
	stepSwitch  = "switch"
	stepOpen    = "open"
	stepMark    = "mark"
)

type step struct {
	name, does string
	run        func(*Move) error
}

func steps() []step {
	return []step{
		{"clear", "drop what an earlier move has left of the space at the target", (*Move).clear},
		{stepRelease, "plane and services release the space", (*Move).release},
		{"shut", "the source disconnects its clients, which keep retrying", (*Move).shut},
		{stepCopy, "copy accounts, keys, streams and durables to the target, which stays closed to clients", (*Move).copy},
		{stepProve, "compare every stream and durable with the source", (*Move).prove},
		{stepSwitch, "check that --url leads to the target; after this there is no undo", (*Move).switchName},
		{stepOpen, "the target accepts clients", (*Move).open},
		{stepMark, "the source stays closed to clients, and records where the space went", (*Move).mark},
		{"take-up", "plane and services resume the space at the target", (*Move).takeUp},
	}
}

func index(name string) int {
	return slices.IndexFunc(steps(), func(s step) bool { return s.name == name })
}

func (m *Move) clear() error {
	if old, err := m.oldCopy(); err != nil {
		return err
	} else if !old {
		return m.giveUp()
	}
	there := recordFiles{m.To.Dir, m.name}
	unlock, err := there.lock()
	if err != nil {
		return err
	}
	defer unlock()
	return m.drop(m.To)
}

// arriving reports whether the target has an unopened copy of the space from this source.
func (m *Move) arriving() (bool, error) {
	if m.To.Dir == "" {
		return false, nil
	}
	found, err := record.Read(m.To.Dir, m.name)
	return found.Away == movingFrom(m.From.Dir), err
}

// giveUp removes from the target the data that was copied there from this source.
func (m *Move) giveUp() error {
	if ours, err := m.arriving(); !ours {
		return err
	}
	servers, err := transfer.UndoImport(m.env, m.To)
	m.told = sorted.Set(m.told, servers)
	return atTarget(err)
}

// atTarget gives an error of the target the flag that names the target's servers, in place of --server.
func atTarget(err error) error {
	coded, _ := errors.AsType[*exit.Error](err)
	if coded == nil || coded.Hint != condition.NameServers {
		return err
	}
	return &exit.Error{Code: coded.Code, Err: coded.Err, Hint: "name them with --to-server URL[,URL…]"}
}

func (m *Move) release() error {
	if err := transfer.Mark(m.env, m.From, "", movingTo(m.record.To)); err != nil {
		return err
	}
	return m.await(m.Wait, func() error {
		if m.Served(m.From.Dir) {
			return exit.Failed(fmt.Errorf("the plane of space %s has not released it", m.name), "stop that plane; it may be frozen, or run by an older cotalctl")
		}
		return nil
	})
}

func (m *Move) shut() error {
	return m.on(m.From, func(s *space.Space) error {
		m.shutAt = time.Now()
		return transfer.Block(s)
	})
}

// prove compares the target with the source. If the target lacks data, for example after losing its store, the move returns to the copy
// step.
func (m *Move) prove() error {
	var want, got transfer.Inventory
	if err := m.on(m.From, func(s *space.Space) (err error) { want, err = transfer.ReadInventory(s); return err }); err != nil {
		return err
	}
	if err := m.on(m.To, func(s *space.Space) (err error) { got, err = transfer.ReadInventory(s); return err }); err != nil {
		return err
	}
	if err := m.asCopied(want); err != nil {
		return err
	}
	if err := want.In(got); err != nil {
		return errors.Join(exit.Refused(fmt.Errorf("the target differs from the source: %w", err), "the next run copies the space again"),
			m.removeCopy(), m.goTo(stepCopy))
	}
	return nil
}

// open admits clients at the target. It does nothing if the space is already open there, or is moving on to a third broker.
func (m *Move) open() error {
	found, err := record.Read(m.To.Dir, m.name)
	if err == nil && found.Contract == "" {
		err = exit.Failed(fmt.Errorf("space %s is no longer in %s", m.name, show.Path(m.To.Dir)), "restore that directory")
	}
	if err != nil || found.Away != movingFrom(m.From.Dir) {
		return err
	}
	if err := m.refill(); err != nil {
		return err
	}
	if err := m.on(m.To, transfer.Unblock); err != nil {
		return err
	}
	if !m.shutAt.IsZero() {
		m.note("clients could not connect for %s", time.Since(m.shutAt).Round(100*time.Millisecond))
	}
	return nil
}

func (m *Move) mark() error {
	return errors.Join(transfer.Mark(m.env, m.From, movingTo(m.record.To), movedTo(m.record.To)), m.removeCopy())
}

func (m *Move) takeUp() error {
	return m.await(m.Wait, func() error {
		if m.record.Served && !m.Served(m.To.Dir) {
			return exit.Failed(fmt.Errorf("no plane runs for space %s in %s", m.name, show.Path(m.To.Dir)),
				"start cotalctl plane serve --all there; if it runs, its log says why")
		}
		return nil
	})
}
