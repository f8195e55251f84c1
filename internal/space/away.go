package space

import (
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/show"
	"github.com/cotalctl/cotalctl/internal/trust"
)

// ErrAway is in the refusal of a space that has the mark Away.
var ErrAway = errors.New("away")

// Here refuses a space that is away: what is written for it in this directory would not arrive where it goes.
func (r Record) Here() error {
	if r.Away == "" {
		return nil
	}
	return exit.Refused(fmt.Errorf("space %s is %w from %s: %s", r.Space, ErrAway, show.Path(r.Dir), r.Away),
		"work in the directory that has it; a move or restore that has not ended goes on when its command is run again")
}

// stillHere reads the mark with the directory locked: a move may have begun while this command waited.
func (s *Space) stillHere() error {
	if s.req.Away || s.name == "" {
		return nil
	}
	info, err := s.dir.Space(s.name)
	if errors.Is(err, trust.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return Record{info, s.req.Dir, s.name}.Here()
}

// SetAway writes the mark of a space; "" takes it off. The directory is locked.
func SetAway(d *trust.Dir, name, why string) error {
	info, err := d.Space(name)
	if err != nil {
		return err
	}
	info.Away = why
	_, err = d.WriteSpace(name, info)
	return err
}

// Mark changes the mark Away of a space, and refuses one that has a third.
func Mark(env *Env, req Request, was, why string) error {
	d, err := trust.Open(req.Dir)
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

// allHere refuses to sign the accounts of a directory anew: servers would take them in place of those that shut a space.
func allHere(d *trust.Dir) error {
	names, err := d.Spaces()
	for _, name := range names {
		if info, _ := d.Space(name); info.Away != "" { // a record that cannot be read has no mark
			return exit.Refused(fmt.Errorf("space %s is away, and its accounts would be opened: %s", name, info.Away),
				"end its move or restore; drop an old copy with cotalctl space move "+name+" --drop")
		}
	}
	return err
}
