package move

import (
	"errors"
	"os"
	"path/filepath"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/backup"
	"github.com/cotalctl/cotalctl/internal/core/transfer"
	"github.com/cotalctl/cotalctl/internal/nats/snapshot"
)

// folder returns the folder for the move's backup. Its name is not a valid space name, so it cannot clash with other backups under --via.
func (m *Move) folder() string { return filepath.Join(m.record.Via, m.name+".moving") }

func (m *Move) removeCopy() error {
	return errors.Join(os.RemoveAll(m.folder()), files.Remove(m.files.path(".key")))
}

// copy backs up the source and restores it at the target. It reuses an earlier run's complete backup, because the source has been closed
// to clients since then.
func (m *Move) copy() error {
	if m.Via != "" && m.Via != m.record.Via { // --via changed, e.g. after a full disk
		err := m.removeCopy()
		m.record.Via = m.Via
		if err = errors.Join(err, m.removeCopy(), m.goTo(stepCopy)); err != nil {
			return err
		}
	}
	store, err := backup.Open(m.folder())
	if err != nil {
		return err
	}
	r, err := m.readCopy(store)
	if err != nil {
		if err := m.export(store); err != nil {
			return err
		}
		if r, err = m.readCopy(store); err != nil {
			return err
		}
	}
	return m.restore(r)
}

// refill restores the streams that the target has lost since they were compared.
func (m *Move) refill() error {
	store, err := backup.Open(m.folder())
	if err != nil {
		return err
	}
	r, err := backup.Find(m.env.Context, store, m.name, "")
	if err != nil {
		m.note("the copy is gone, so the target is not checked again; compare it before you drop the source")
		return nil
	}
	var held transfer.Inventory
	unread := m.on(m.To, func(s *space.Space) (err error) {
		held, err = transfer.ReadInventory(s)
		return err
	})
	whole := unread == nil
	for _, account := range r.Manifest.Accounts {
		for _, copied := range account.Streams {
			has := func(s snapshot.Stream) bool { return s.Name == copied.Name && s.State.LastSeq >= copied.LastSeq }
			whole = whole && slices.ContainsFunc(held[account.Name], has)
		}
	}
	if whole {
		return nil
	}
	if r, err = m.readCopy(store); err != nil {
		return err
	}
	return m.restore(r)
}

func (m *Move) restore(r *backup.Reader) error {
	change, unlock, err := transfer.Import(m.env, transfer.ImportRequest{Request: m.To, Unplaced: m.Unplaced, Mark: movingFrom(m.From.Dir), StayBlocked: true}, r)
	if err != nil {
		return err
	}
	defer unlock()
	if refused := change.Plan.Refused(); len(refused) > 0 {
		return exit.Refused(&provision.RefusedError{Actions: refused}, "")
	}
	return change.Apply()
}

// readCopy opens and verifies the copy. Decrypting it proves that this move wrote it, because only this move knows the encryption key.
func (m *Move) readCopy(store backup.Store) (*backup.Reader, error) {
	identities, err := backup.Identities(m.env.Context, m.files.path(".key"), source.ReadFile)
	if err != nil {
		return nil, err
	}
	r, err := backup.Find(m.env.Context, store, m.name, "")
	if err != nil {
		return nil, err
	}
	return r, errors.Join(r.Unlock(m.env.Context, identities), r.Verify(m.env.Context))
}

func (m *Move) export(store backup.Store) error {
	if err := errors.Join(m.removeCopy(), m.giveUp()); err != nil {
		return err
	}
	key, err := backup.NewIdentity(m.files.path(".key"))
	if err != nil {
		return err
	}
	recipients, err := backup.Recipients(m.env.Context, []string{key}, nil)
	if err != nil {
		return err
	}
	w, err := backup.Create(m.env.Context, store, m.name, m.env.Now(), recipients)
	if err != nil {
		return err
	}
	defer w.Abort()
	return m.on(m.From, func(s *space.Space) error { _, err := transfer.Export(s, w); return err })
}

// asCopied removes from the source's inventory the messages that the copy is allowed to lack: those that the server wrote itself since, such
// as scheduled messages, and memory streams that an old server cannot snapshot. Any other missing message fails the comparison.
func (m *Move) asCopied(held transfer.Inventory) error {
	store, err := backup.Open(m.folder())
	if err != nil {
		return err
	}
	r, err := backup.Find(m.env.Context, store, m.name, "")
	if err != nil {
		return errors.Join(err, m.goTo(stepCopy))
	}
	for _, account := range r.Manifest.Accounts {
		for _, copied := range account.Streams {
			for i, s := range held[account.Name] {
				set := s.Settings()
				if s.Name == copied.Name && s.State.LastSeq > copied.LastSeq && (set.Schedules || set.TTL || s.Copies() || set.Storage == "memory") {
					held[account.Name][i].State.LastSeq, held[account.Name][i].Changed = copied.LastSeq, true
				}
			}
		}
	}
	return nil
}
