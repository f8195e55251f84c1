//go:build integration

package traffic_test

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// outcome is an estate with its files and facts.
type outcome struct {
	*estate
	files    files
	path     string // what the product is given
	subjects []string
	logins   []login
	facts    facts
	setup    *setup
}

// runner runs estates. It keeps their files in one directory.
type runner struct {
	t       *testing.T
	scratch string
}

func newRunner(t *testing.T, parent string) runner {
	return runner{t, must.Get(os.MkdirTemp(parent, ""))}
}

func (r runner) close() { os.RemoveAll(r.scratch) }

// prepare writes an estate's files. It fails if the product refuses its policy.
func (r runner) prepare(e *estate) (*outcome, error) {
	if len(e.Accounts) == 0 {
		return nil, errors.New("the estate has no accounts")
	}
	f, err := filesOf(e)
	if err != nil {
		return nil, err
	}
	s, err := setupOf(e, r.scratch)
	if err != nil {
		return nil, err
	}
	s.estate = e
	return &outcome{estate: e, files: f, path: pathOf(e, f.save(r.scratch)), logins: s.logins, setup: s}, nil
}

// observe runs an estate, and replaces its facts.
func (r runner) observe(o *outcome, subjects []string) (err error) {
	o.subjects = subjects
	o.facts, err = run(r.t, o.setup, subjects, r.scratch)
	return err
}

// runAll prepares and runs one estate or a pair, all on the same subjects.
func (r runner) runAll(estates ...*estate) (list []*outcome, err error) {
	for _, e := range estates {
		o, err := r.prepare(e)
		if err != nil {
			return nil, err
		}
		list = append(list, o)
	}
	for _, o := range list {
		if err := r.observe(o, subjectsOf(estates...)); err != nil {
			return nil, err
		}
	}
	return list, nil
}

// drawPair returns the estate of a seed and an edited copy, both with their facts. It draws again if the product or the server refuses
// one of them, and passes each reason to refused.
func (r runner) drawPair(seed uint64, refused func(error)) (before, after *outcome, err error) {
	d := newDrawer(seed)
	for range 100 {
		if before == nil {
			if before, err = r.prepare(d.estate()); err != nil {
				refused(err)
				continue
			}
		}
		if after, err = r.prepare(d.edited(before.estate)); err == nil {
			subjects := subjectsOf(before.estate, after.estate)
			if err = r.observe(after, subjects); err == nil {
				err = r.observe(before, subjects)
			}
			if err == nil {
				return before, after, nil
			}
			before = nil
		}
		refused(err)
	}
	return nil, nil, fmt.Errorf("every drawn estate was refused: %w", err)
}

// confirm runs an estate again. The facts that do not repeat become optional.
func (r runner) confirm(o *outcome) {
	again := *o
	if r.observe(&again, o.subjects) != nil {
		return
	}
	for f, e := range o.facts.gains(again.facts) {
		o.facts[f] = evidence{e.way, true}
	}
}

// confirmedGains returns the gains that remain when both estates run again. The old one runs several times, because a weighted mapping can
// hide a fact in one run.
func (r runner) confirmedGains(before, after *outcome) facts {
	if len(after.facts.gains(before.facts)) > 0 {
		r.confirm(after)
	}
	gained := after.facts.gains(before.facts)
	for range 4 {
		again := *before
		if len(gained) > 0 && r.observe(&again, before.subjects) == nil {
			gained = gained.gains(again.facts)
		}
	}
	return gained
}
