package admission

import (
	"context"
	"errors"
	"time"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Bounds of a sweep.
const (
	sweepPause   = time.Second // pause between two rounds
	rowsPerRound = 1024        // most new entries per round; the same limit applies to revisited entries
	rowsIfBusy   = 128         // the lower limit while work is being admitted, so that callers are not delayed
	maxWaiting   = 16_384      // limit of open entries in memory; listing pauses beyond it
	longestWait  = 32          // most rounds between two checks of an open entry
)

// waiting is an open entry that the sweeper will check again. It omits the entry's value, which can be large for a commit.
type waiting struct {
	key        string
	revision   uint64
	completion string // the subject of the fact that ends the work, if known
	due, wait  int    // counted in rounds
}

// Sweeper closes the obligations of an endpoint whose work has ended. It is not needed for safety; it makes later drains faster.
type Sweeper struct {
	Mediator *Mediator
	Damaged  func(error) // called for each damaged entry, which is skipped

	after uint64 // the last revision that was listed
	round int
	open  []waiting
}

// Run sweeps until ctx ends or a request fails. A later call continues where it stopped.
func (s *Sweeper) Run(ctx context.Context) error {
	for retry.Sleep(ctx, sweepPause) == nil {
		if err := s.Round(ctx); err != nil {
			return err
		}
	}
	return nil
}

// Round checks the open entries that are due, and the entries written since the last round.
func (s *Sweeper) Round(ctx context.Context) error {
	budget := rowsPerRound
	if s.round++; s.Mediator.busy.Swap(false) {
		budget = rowsIfBusy
	}
	if err := s.revisit(ctx, budget); err != nil {
		return err
	}
	m, listed := s.Mediator, 0
	for e, err := range m.records.List(ctx, "oblig.*."+ep.Token(m.endpoint)+".>", s.after) {
		if listed++; e.Seq == 0 || listed > budget || len(s.open) >= maxWaiting {
			return err
		}
		if err := s.visit(ctx, e, err, 1); err != nil {
			return err
		}
		s.after = e.Seq
	}
	return nil
}

// revisit takes entries from the front of the queue, and puts those that stay open at its end.
func (s *Sweeper) revisit(ctx context.Context, budget int) error {
	for left := len(s.open); left > 0 && budget > 0; left-- {
		if w := s.open[0]; w.due > s.round {
			s.open = append(s.open, w)
		} else if err := s.recheck(ctx, w); err != nil {
			return err
		} else {
			budget--
		}
		s.open = s.open[1:]
	}
	return nil
}

func (s *Sweeper) recheck(ctx context.Context, w waiting) error {
	if w.wait = min(2*w.wait, longestWait); w.completion != "" { // a single read suffices while the work is unfinished
		if e, err := s.Mediator.facts.Get(ctx, w.completion); err != nil {
			return err
		} else if e.Seq == 0 {
			s.keep(w)
			return nil
		}
	}
	e, err := s.Mediator.records.Get(ctx, w.key)
	if e.Seq == 0 {
		return err
	} else if e.Seq != w.revision { // the entry was rewritten, so the listing will return it again
		return nil
	}
	return s.visit(ctx, e, err, w.wait)
}

func (s *Sweeper) keep(w waiting) {
	w.due = s.round + w.wait
	s.open = append(s.open, w)
}

func (s *Sweeper) visit(ctx context.Context, e store.Entry, marker error, wait int) error {
	w := waiting{key: e.Key, revision: e.Seq, wait: wait}
	r, err := Parse(s.Mediator.space, e)
	if marker != nil {
		err = damaged(e.Key, store.ErrMarker)
	} else if err == nil {
		w.completion, err = s.Mediator.moveOn(ctx, &r)
	}
	if errors.Is(err, ErrDamaged) {
		s.Damaged(err)
		return nil
	} else if err == nil && r.Open() {
		s.keep(w)
	}
	return err
}

// moveOn advances an entry as far as the stored facts and records imply. It makes no decisions: only its writer or a drain decides a
// provisional entry. If the entry waits for a fact, moveOn returns the fact's subject.
func (m *Mediator) moveOn(ctx context.Context, r *Row) (completion string, err error) {
	switch {
	case r.State == ep.Accepted && r.Decision == ep.BySelf:
		_, err := m.Finish(ctx, r, nil)
		return "", err
	case r.State == ep.Accepted:
		d, err := m.Acceptance(ctx, *r)
		if err != nil {
			return "", err
		}
		if end, err := m.End(ctx, d); err != nil || end != Ended { // retired work stays open: the retirement finds its pools by the open entries
			return Completion(m.space, m.endpoint, d), err
		}
		return "", m.Advance(ctx, r, ep.Terminal)
	case r.State == ep.Provisional && r.Decision == ep.ByFact:
		e, err := m.facts.Get(ctx, r.Work.Fact("dec"))
		if err != nil || e.Seq == 0 {
			return "", err
		}
		if d, err := m.bind(*r, e); err != nil || d != nil {
			return "", err
		}
		return "", m.Advance(ctx, r, ep.Rejected)
	}
	return "", nil
}
