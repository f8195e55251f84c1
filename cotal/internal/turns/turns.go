// Package turns shares a number of slots among callers, so that the backlog of one does not keep the others waiting.
package turns

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/cotalctl/cotalctl/internal/base/wake"
)

// DefaultSlots is how many handlers an instance runs at a time, and DefaultEach how many of them one caller gets.
const DefaultSlots, DefaultEach = 32, 24

// Slots gives a free slot to the caller that holds the fewest, and among those to the one that has waited longest for its turn. One caller's
// requests are served in order. It is safe for concurrent use.
type Slots struct {
	mu      sync.Mutex
	free    int
	each    int // the most that one caller gets
	waiting int
	clock   uint64
	callers map[string]*caller
	freed   wake.Broadcast
}

type caller struct {
	held    int
	served  uint64 // the clock when it came, or last got or freed a slot
	tickets []*Ticket
}

// Ticket is a request for a slot.
type Ticket struct {
	slots   *Slots
	caller  string
	granted chan struct{}
	over    bool
}

// New returns total slots, of which one caller gets at most each.
func New(total, each int) *Slots {
	return &Slots{free: total, each: each, callers: map[string]*caller{}}
}

// Ask joins the queue. Call [Ticket.Release] in any case.
func (s *Slots) Ask(name string) *Ticket {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clock++
	t := &Ticket{slots: s, caller: name, granted: make(chan struct{})}
	if s.callers[name] == nil {
		s.callers[name] = &caller{served: s.clock}
	}
	s.callers[name].tickets = append(s.callers[name].tickets, t)
	s.waiting++
	s.grant()
	return t
}

// State returns the free slots, the waiting requests, and a channel that is closed at the next release.
func (s *Slots) State() (free, waiting int, released <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.free, s.waiting, s.freed.Next()
}

func (s *Slots) grant() {
	for s.free > 0 && s.waiting > 0 {
		var next *caller
		for _, c := range s.callers {
			if len(c.tickets) > 0 && c.held < s.each && (next == nil || c.before(next)) {
				next = c
			}
		}
		if next == nil {
			return
		}
		close(next.tickets[0].granted)
		next.tickets = next.tickets[1:]
		s.clock++
		next.served = s.clock
		next.held++
		s.free--
		s.waiting--
	}
}

func (c *caller) before(other *caller) bool {
	return cmp.Or(c.held-other.held, cmp.Compare(c.served, other.served)) < 0
}

// Granted is closed when the request has its slot.
func (t *Ticket) Granted() <-chan struct{} { return t.granted }

// Wait returns nil once the request has its slot, or the error of ctx.
func (t *Ticket) Wait(ctx context.Context) error {
	select {
	case <-t.granted:
	case <-ctx.Done():
	}
	return ctx.Err()
}

// Release frees the slot, or leaves the queue. Further calls do nothing.
func (t *Ticket) Release() {
	s := t.slots
	s.mu.Lock()
	defer s.mu.Unlock()
	if t.over {
		return
	}
	t.over = true
	c := s.callers[t.caller]
	if i := slices.Index(c.tickets, t); i >= 0 {
		c.tickets = slices.Delete(c.tickets, i, i+1)
		s.waiting--
	} else {
		s.clock++
		c.served = s.clock
		c.held--
		s.free++
	}
	if c.held == 0 && len(c.tickets) == 0 {
		delete(s.callers, t.caller)
	}
	s.grant()
	s.freed.Send()
}
