package eventlog

import (
	"context"
	"slices"
	"sync"
)

// A skipper tests new events on behalf of one party's cursors that wait in Skip. Waking thousands of goroutines for every unwanted event
// would starve other work.
type skipper struct {
	mu       sync.Mutex
	position uint64 // no waiting cursor wants any event up to this sequence
	waiting  map[*skip]bool
	running  bool
}

type skip struct {
	wanted func(*Entry) bool
	woken  chan uint64 // receives the position to continue after
}

// Skip waits until wanted accepts an event, and moves the cursor past the rejected ones. It may return early; call Next afterwards. The
// cursors of r's party share one goroutine, which calls wanted only until Skip returns.
func (c *Cursor) Skip(ctx context.Context, r Reader, wanted func(*Entry) bool) {
	if c.behind != nil {
		return
	}
	s, waiter := c.log.skipperOf(r), &skip{wanted, make(chan uint64, 1)}
	if !s.join(c.log, waiter, c.after) {
		return
	}
	select {
	case position := <-waiter.woken:
		c.after = max(c.after, position)
	case <-ctx.Done():
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.waiting[waiter] {
			c.after = max(c.after, s.position)
			delete(s.waiting, waiter)
		}
	}
}

func (l *Log) skipperOf(r Reader) *skipper {
	party := ""
	if login, ok := r.(interface{ Party() string }); ok {
		party = login.Party()
	}
	s, ok := l.skippers.Load(party)
	if !ok {
		s, _ = l.skippers.LoadOrStore(party, &skipper{})
	}
	return s.(*skipper)
}

// join adds a waiter. It returns false if the skipper is already ahead of the cursor.
func (s *skipper) join(l *Log, waiter *skip, after uint64) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.running {
		s.running, s.position, s.waiting = true, after, map[*skip]bool{}
		go s.run(l, after)
	}
	if after >= s.position {
		s.waiting[waiter] = true
	}
	return after >= s.position
}

// run returns when no cursor waits. If the events are no longer cached, it wakes all cursors, so that Next reads from the stream or reports
// the error.
func (s *skipper) run(l *Log, position uint64) {
	for running := true; running; {
		err := l.await(context.Background(), position+1, false)
		batch, upTo, inMemory := l.recent.after(position)
		s.mu.Lock()
		for waiter := range s.waiting {
			if err != nil || !inMemory || slices.ContainsFunc(batch, waiter.wanted) {
				waiter.woken <- position
				delete(s.waiting, waiter)
			}
		}
		position, running = upTo, len(s.waiting) > 0
		if s.position, s.running = position, running; !running {
			s.waiting = nil
		}
		s.mu.Unlock()
	}
}
