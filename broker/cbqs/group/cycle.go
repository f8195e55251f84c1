package group

import (
	"cmp"
	"container/list"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// phase is the state of a cycle that has not ended. The numbers are stored in the journal.
type phase uint8

const (
	leased  phase = 1
	resting phase = 2 // nacked, and not deliverable yet
	ready   phase = 3
)

// state is the stored part of a cycle.
type state struct {
	Record
	phase   phase
	attempt uint16 // number of leases so far; it may wrap
	free    uint16 // how many of them have cost no attempt
	revived bool   // the record had been given up, so it has no deadline
	dueMS   uint64 // when the lease or the wait after a Nack ends; 0 if ready

	// Only a leased cycle has these.
	holder    cbqs.Key
	issuedMS  uint64
	visibleMS uint64 // the expiry before any Extend
	deferred  bool   // this lease is among the free ones
}

// next returns the state of a cycle in another phase, without its lease.
func (s state) next(p phase, dueMS uint64) state {
	return state{Record: s.Record, phase: p, attempt: s.attempt, free: s.free, revived: s.revived, dueMS: dueMS}
}

// charged returns the state in which the current lease costs an attempt.
func (s state) charged() state {
	if s.deferred {
		s.deferred = false
		s.free--
	}
	return s
}

type cycle struct {
	state
	element *list.Element // the position in Group.order or Group.revived
	index   int           // position in its heap
}

// cycleHeap orders cycles by time, then by sequence.
type cycleHeap []*cycle

func (h cycleHeap) Len() int { return len(h) }

func (h cycleHeap) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].dueMS, h[j].dueMS), cmp.Compare(h[i].Sequence, h[j].Sequence)) < 0
}

func (h cycleHeap) Swap(i, j int) {
	h[i], h[j] = h[j], h[i]
	h[i].index, h[j].index = i, j
}

func (h *cycleHeap) Push(x any) {
	c := x.(*cycle)
	c.index, *h = len(*h), append(*h, c)
}

func (h *cycleHeap) Pop() any {
	last := len(*h) - 1
	c := (*h)[last]
	(*h)[last], *h = nil, (*h)[:last]
	return c
}
