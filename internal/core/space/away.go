package space

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/core/accounts"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// ErrAway is wrapped by the error for a space that is being moved or restored, or has moved.
var ErrAway = errors.New("away")

// Here fails if the space is being moved or restored, or has moved. Changes made in this directory would not reach its new location.
func (r Record) Here() error {
	if r.Away == "" {
		return nil
	}
	return exit.Refused(fmt.Errorf("space %s is %w from %s: %s", r.Space, ErrAway, show.Path(r.Dir), r.Away),
		"use the directory that has the space; to finish an interrupted move or restore, run its command again")
}

// SetAway sets the Away mark of a space, or clears it if why is "". The caller holds the directory's lock.
func SetAway(env *Env, d *keydir.Dir, name, why string) error {
	return env.writerOf(d, name, 0).Update(env.Context, func(accounts.Record) error {
		info, err := d.Space(name)
		if err != nil {
			return err
		}
		info.Away = why
		_, err = d.WriteSpace(name, info)
		return err
	})
}

// Mark changes a space's Away mark from was to why. It fails if the space has any other mark.
func Mark(env *Env, req Request, was, why string) error {
	return Edit(env, req.Dir, retry.Limit(env.Context, req.Timeout), func(d *keydir.Dir) error {
		info, err := d.Space(req.Name)
		if err == nil && info.Away != was && info.Away != why {
			err = Record{info, req.Dir, req.Name}.Here()
		}
		if err != nil {
			return err
		}
		return SetAway(env, d, req.Name, why)
	})
}

// allHere fails if any space is moving, moved or being restored. Signing its accounts again would reopen them to clients.
func allHere(d *keydir.Dir) error {
	names, err := d.Spaces()
	for _, name := range names {
		if info, _ := d.Space(name); info.Away != "" { // an unreadable record counts as unmarked
			return exit.Refused(fmt.Errorf("space %s is away, and this command would reopen its accounts: %s", name, info.Away),
				"finish its move or restore, or drop an old copy with cotalctl space move "+name+" --drop")
		}
	}
	return err
}

// copyLock is held while the streams of a space that is away are copied. It exists only during the copy, or after a kill.
func (s *Space) copyLock() string { return filepath.Join(s.dir.Path(), "spaces", s.name, "copy.lock") }

// whileUnlocked copies streams without the directory's lock, so that other commands need not wait for it. An embedded broker keeps the lock,
// because no other command could reach that broker.
func (s *Space) whileUnlocked(copyStreams func() error) error {
	if s.servers.broker != nil {
		return copyStreams()
	}
	release := func() {}
	if s.req.Away { // the Away mark keeps out all commands but those of a restore or a move
		var err error
		if release, err = files.TryLock(s.copyLock()); err != nil {
			return err
		}
	}
	defer release()
	s.unlock()
	failed := copyStreams()
	unlock, err := s.env.lock(s.dir, hold{wait: untilFree})
	if err != nil {
		return cmp.Or(failed, err)
	}
	s.unlock = unlock
	s.writer().Forget()
	if s.req.Away {
		release() // Windows removes no open file
		failed = cmp.Or(failed, files.Remove(s.copyLock()))
	}
	return cmp.Or(failed, s.readRecord())
}

// checkNotCopying fails while another command is in [Space.whileUnlocked] for this space.
func (s *Space) checkNotCopying() error {
	if _, err := os.Stat(s.copyLock()); errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	release, err := files.TryLock(s.copyLock())
	if errors.Is(err, files.ErrLocked) {
		return exit.Failed(fmt.Errorf("another command is copying the streams of space %s", s.name), "wait for it to finish, then try again")
	} else if err == nil {
		release()
	}
	return err
}
