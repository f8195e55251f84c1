// Package quota limits the use of a resource per party and in total.
package quota

import "sync"

// Quota is safe for concurrent use.
type Quota struct {
	each, all int

	mu      sync.Mutex
	total   int
	parties map[string]int
}

// New returns a quota with these limits.
func New(each, all int) *Quota { return &Quota{each: each, all: all, parties: map[string]int{}} }

// Take reserves n for a party, and reports whether both limits allowed it.
func (q *Quota) Take(party string, n int) bool { return q.take(party, n, q.each, q.all) }

// TakeMuch is Take for a large amount. It keeps a quarter of each limit free for small amounts.
func (q *Quota) TakeMuch(party string, n int) bool {
	return q.take(party, n, q.each-q.each/4, q.all-q.all/4)
}

// Hold is like Take, and also returns an idempotent function that releases the amount.
func (q *Quota) Hold(party string, n int) (giveBack func(), ok bool) {
	if !q.Take(party, n) {
		return nil, false
	}
	return sync.OnceFunc(func() { q.Give(party, n) }), true
}

func (q *Quota) take(party string, n, each, all int) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.total+n > all || q.parties[party]+n > each {
		return false
	}
	q.total += n
	q.parties[party] += n
	return true
}

// Give releases n that the party has taken.
func (q *Quota) Give(party string, n int) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.total -= n
	if q.parties[party] -= n; q.parties[party] == 0 {
		delete(q.parties, party)
	}
}
