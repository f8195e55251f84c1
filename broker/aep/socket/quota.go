package socket

import "context"

// Limits on buffered large messages and on concurrent replays, in total and per party. Further ones wait.
const (
	allLarge, partyLarge     = 128, 16
	allReplays, partyReplays = 128, 32
)

// quota holds the semaphores of one party, or of the whole instance.
type quota struct{ sockets, subscriptions, large, replays slots }

func newQuota(sockets, large, replays int) *quota {
	return &quota{newSlots(sockets), newSlots(2 * sockets), newSlots(large), newSlots(replays)}
}

// share returns a party's part of q.
func (q *quota) share(sockets int) *quota {
	p := newQuota(sockets, partyLarge, partyReplays)
	p.sockets.of, p.subscriptions.of, p.large.of, p.replays.of = &q.sockets, &q.subscriptions, &q.large, &q.replays
	return p
}

// slots is a semaphore. Taking a slot also takes one from the parent semaphore, if there is one.
type slots struct {
	taken chan struct{}
	of    *slots
}

func newSlots(n int) slots { return slots{taken: make(chan struct{}, n)} }

func (s *slots) try() bool {
	select {
	case s.taken <- struct{}{}:
		return s.keepIf(s.of == nil || s.of.try())
	default:
		return false
	}
}

func (s *slots) wait(ctx context.Context) bool {
	select {
	case s.taken <- struct{}{}:
		return s.keepIf(s.of == nil || s.of.wait(ctx))
	case <-ctx.Done():
		return false
	}
}

func (s *slots) keepIf(keep bool) bool {
	if !keep {
		<-s.taken
	}
	return keep
}

func (s *slots) give() {
	if <-s.taken; s.of != nil {
		s.of.give()
	}
}
