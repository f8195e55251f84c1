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
