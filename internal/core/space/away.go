package space

import (
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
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

// stillHere repeats the check of Record.Here under the lock, because a move may have begun while this command waited for it.
func (s *Space) stillHere() error {
	if s.req.Away || s.name == "" {
		return nil
	}
	info, err := s.dir.Space(s.name)
	if errors.Is(err, keydir.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return Record{info, s.req.Dir, s.name}.Here()
}

// SetAway sets the Away mark of a space, or clears it if why is "". The caller holds the directory's lock.
func SetAway(d *keydir.Dir, name, why string) error {
	info, err := d.Space(name)
	if err != nil {
		return err
	}
	info.Away = why
	_, err = d.WriteSpace(name, info)
	return err
}

// Mark changes a space's Away mark from was to why. It fails if the space has any other mark.
func Mark(env *Env, req Request, was, why string) error {
	d, err := keydir.Open(req.Dir)
	if err != nil {
		return err
	}
	s := &Space{env: env, req: req, dir: d}
	if err := s.lock(); err != nil {
		return err
	}
	defer s.unlock()
	info, err := d.Space(req.Name)
	if err == nil && info.Away != was && info.Away != why {
		err = Record{info, req.Dir, req.Name}.Here()
	}
	if err != nil {
		return err
	}
	return SetAway(d, req.Name, why)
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
