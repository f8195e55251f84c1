package move

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/transfer"
)

// check fails if the move could not finish, and otherwise returns a summary of the data to move. It changes nothing.
func (m *Move) check() (string, error) {
	if err := m.checkDirs(); err != nil {
		return "", err
	}
	var held transfer.Inventory
	var from map[string]string
	var source *space.Space
	err := m.on(m.From, func(s *space.Space) (err error) {
		source, from = s, transfer.ServerNames(s)
		held, err = transfer.ReadInventory(s)
		return err
	})
	if err != nil {
		return "", err
	}
	to, err := transfer.FitsOn(source, transfer.ImportRequest{Request: m.To, Unplaced: m.Unplaced}, held)
	if err != nil {
		return "", err
	}
	both := maps.Clone(from)
	if maps.Copy(both, to); len(both) < len(from)+len(to) {
		return "", exit.Refused(fmt.Errorf("the broker of %s already has space %s", show.Path(m.To.Dir), m.name), "name another with --to-server")
	}
	if err := m.leadsTo(both, "the source"); err != nil {
		return "", exit.Refused(err, "--url is what clients connect to; if they have no name for the space, give the target's URL")
	}
	m.record.Served, m.record.Servers = m.Served(m.From.Dir), slices.Sorted(maps.Values(to))
	return m.checkRoom(held)
}

func (m *Move) checkDirs() error {
	if sameDir(m.From.Dir, m.To.Dir) {
		return exit.Refused(fmt.Errorf("space %s is in %s already", m.name, show.Path(m.To.Dir)), "--to is the directory of another broker")
	}
	here, err := record.Read(m.From.Dir, m.name)
	if err != nil {
		return err
	} else if err := here.Here(); err != nil {
		return err
	}
	if d, err := record.OpenIfMade(m.To.Dir); err != nil {
		return err
	} else if d == nil {
		return record.NoDir(m.To.Dir, keydir.ErrNotMade)
	}
	if err := keydir.CheckCaseCollisions(m.To.Dir, m.name); err != nil {
		return err
	}
	names, err := record.SpacesIn(m.To.Dir)
	if err != nil || !slices.Contains(names, m.name) {
		return err
	}
	if ours, err := m.arriving(); ours || err != nil {
		return err
	}
	if old, err := m.oldCopy(); old || err != nil {
		return err
	}
	return exit.Refused(fmt.Errorf("%s has a space %s already", show.Path(m.To.Dir), m.name),
		"choose another target; if the space has come from there, finish that move first")
}

// oldCopy reports whether the target has an old copy of this space from an earlier move.
func (m *Move) oldCopy() (bool, error) {
	if r, err := (recordFiles{m.To.Dir, m.name}).current(); err != nil || !r.past(stepMark) {
		return false, err
	}
	var keys []string
	for _, dir := range []string{m.From.Dir, m.To.Dir} {
		d, err := keydir.OpenRecords(dir)
		if err != nil {
			return false, err
		}
		account, err := d.Account(m.name, "")
		if errors.Is(err, keydir.ErrNotFound) && dir == m.To.Dir { // a drop of the old copy was interrupted
			return true, nil
		} else if err != nil {
			return false, err
		}
		keys = append(keys, account.Public)
	}
	return keys[0] == keys[1], nil
}

// checkRoom keeps the copy from filling a disk that the source's other spaces write to.
func (m *Move) checkRoom(held transfer.Inventory) (string, error) {
	var streams, durables int
	var messages, bytes uint64
	for _, account := range held {
		for _, s := range account {
			streams, durables, messages, bytes = streams+1, durables+len(s.Durables), messages+s.State.Messages, bytes+s.State.Bytes
		}
	}
	const hint = "name a folder for the copy with --via"
	folder := cmp.Or(m.Via, m.From.Dir)
	if info, err := os.Stat(folder); err != nil || !info.IsDir() {
		return "", exit.Failed(fmt.Errorf("%s is not a folder", show.Path(folder)), hint)
	}
	if free, known := freeBytes(folder); known && free < bytes {
		return "", exit.Refused(fmt.Errorf("%s has %d free bytes, but the copy needs %d", show.Path(folder), free, bytes), hint)
	}
	return fmt.Sprintf("the target is ready and has room; streams: %d, durables: %d, messages: %d, bytes: %d", streams, durables, messages, bytes), nil
}
