package move

import (
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/transfer"
)

// Undo plans to reopen the source. It works even if the target is unreachable, because the target has not admitted clients yet.
func (m *Move) Undo() (*space.Change, error) {
	if err := m.sameTarget(); err != nil {
		return nil, err
	}
	clear := action("clear", provision.Update, "drop what was copied to the target")
	if m.record.Next == "" {
		if ours, err := m.arriving(); ours || err != nil {
			return m.change(m.giveUp, clear), err
		}
		return nil, exit.Refused(fmt.Errorf("space %s is not being moved from %s", m.name, show.Path(m.From.Dir)), "")
	}
	if m.record.past(stepSwitch) {
		return nil, exit.Refused(fmt.Errorf("the URL of space %s was already switched to the target, which may have messages that the source lacks", m.name),
			fmt.Sprintf("finish this move, then move back: cotalctl space move %s --dir %s --to %s --url URL", m.name, show.Arg(m.To.Dir), show.Arg(m.From.Dir)))
	}
	change := m.change(nil, action(stepOpen, provision.Update, "the source accepts clients, and plane and services resume the space"), clear)
	change.Apply = func() error { return m.undo(change.Plan) }
	return change, nil
}

// undo reopens the source, and clears the target. If the target cannot be cleared, it takes that step out of the plan, where it is the last.
func (m *Move) undo(plan *provision.Plan) error {
	// Remove the copy before writing the record, because the copy may have filled the disk.
	if err := errors.Join(m.removeCopy(), m.goTo(undoing)); err != nil {
		return err
	}
	err := m.on(m.From, func(s *space.Space) error {
		if err := transfer.Unblock(s); err != nil || m.URL == "" {
			return err
		}
		if err := m.leadsTo(transfer.ServerNames(s), "the source"); err != nil {
			m.note("warning: %s; clients come back when %s does", err, connect.Redacted(m.URL))
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := m.giveUp(); err != nil {
		m.note("warning: the target keeps a closed copy: %s; to drop it, run this again with --to %s, and with --to-server URL if no broker "+
			"runs on that directory", err, show.Arg(m.To.Dir))
		plan.Actions = plan.Actions[:len(plan.Actions)-1]
	}
	return files.Remove(m.files.path(".json"))
}

// Drop plans to delete the old copy of a space that has moved.
func (m *Move) Drop() (*space.Change, error) {
	if !m.record.past(stepMark) {
		return nil, exit.Refused(fmt.Errorf("space %s has not moved away from %s", m.name, show.Path(m.From.Dir)), "only an old copy is dropped")
	}
	return m.change(func() error { return m.drop(m.From) },
		action("drop", provision.Delete, "the old streams, durables and keys; the space is in "+show.Path(m.record.To))), nil
}

func (m *Move) drop(at space.Request) error {
	at.Unread = true // do not read the space's policy: a killed run may have removed it
	if err := m.on(at, transfer.Drop); err != nil {
		return err
	}
	return files.Remove(recordFiles{at.Dir, m.name}.path(".json"))
}
