package endpoint

import "sync"

// quota counts what all parties hold together, and what each holds.
type quota struct {
	all, each int

	mu      sync.Mutex
	total   int
	parties map[string]int
}

func newQuota(all, each int) *quota { return &quota{all: all, each: each, parties: map[string]int{}} }

// take counts n more, if both limits allow it. A large taker leaves a quarter of each limit to the others.
func (q *quota) take(party string, n int, large bool) bool {
	all, each := q.all, q.each
	if large {
		all, each = all-all/4, each-each/4
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.total+n > all || q.parties[party]+n > each {
		return false
	}
	q.total += n
	q.parties[party] += n
	return true
}

func (q *quota) give(party string, n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.total -= n
	if q.parties[party] -= n; q.parties[party] == 0 {
		delete(q.parties, party)
	}
}
