// Package group is the delivery state of one CBQS consumer group (§9.2), as a pure state machine. Start in lease.go.
//
// A cycle is the delivery of one record, over all its attempts. The frontier is the first record that the group has not seen. A group
// tracks the cycles below the frontier that are leased or wait for a retry; all others are terminal. Each decision first applies the time
// and retention floor that it is passed. Nothing here is safe for concurrent use.
package group

import (
	"container/heap"
	"container/list"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Moment is the time and the stream's first retained sequence. The time may step back; the floor may not.
type Moment struct{ NowMS, Floor uint64 }

// Record describes a record to a group. CommittedAtMS never decreases as Sequence grows.
type Record struct {
	Sequence      uint64
	Stored        uint64 // position in the store; opaque to the group
	CommittedAtMS uint64
}

// Counts are the numbers of cycles that a group has after its last Sweep.
type Counts struct {
	Leased  int
	Tracked int // leased, or waiting for another attempt
}

// Group is one consumer group.
type Group struct {
	config   cbqs.GroupConfig
	frontier Record // the first sequence that was never leased or skipped
	lapsed   Record // records below this sequence and up to this time expired under an earlier, shorter deadline

	cycles  map[uint64]*cycle
	order   list.List // the first cycles of records by sequence, which is also the order of their deadlines
	revived list.List // the other cycles by sequence
	timers  cycleHeap // leased and resting cycles by time
	ready   cycleHeap // deliverable cycles by sequence
	holders map[cbqs.Key]uint32
	leased  int
	expired uint64
	givenUp givenUp

	changes []byte
	sweptMS uint64 // time of the last sweep that changed a cycle; 0 once it is in changes
}

// New creates a group. config must be valid, and its start already resolved. stored is the store's position hint for that start.
func New(config cbqs.GroupConfig, stored uint64) *Group {
	g := &Group{config: config, frontier: Record{Sequence: config.Start.Sequence, Stored: stored}}
	g.changes = g.appendFrontier(g.appendConfig(nil))
	return g
}

// Config returns the configuration.
func (g *Group) Config() cbqs.GroupConfig { return g.config }

// Counts returns the group's counts as of the last Sweep.
func (g *Group) Counts() Counts { return Counts{Leased: g.leased, Tracked: len(g.cycles)} }

// Ready returns how many of the tracked cycles can be leased again, as of the last Sweep.
func (g *Group) Ready() int { return len(g.ready) }

// TakeExpired returns how many cycles have ended without an Ack since the last call.
func (g *Group) TakeExpired() (n uint64) {
	n, g.expired = g.expired, 0
	return n
}

// Frontier returns the position of the first record that the group has not seen. It may be below the floor.
func (g *Group) Frontier() (sequence, stored uint64) { return g.frontier.Sequence, g.frontier.Stored }

// Sweep applies the floor, the record deadline and the expiry of leases. It takes time proportional to the cycles that it changes.
func (g *Group) Sweep(at Moment) {
	for c := g.oldest(); c != nil && c.Sequence < at.Floor; c = g.oldest() {
		g.expire(c)
	}
	for c := front(&g.revived); c != nil && c.Sequence < at.Floor; c = front(&g.revived) {
		g.expire(c)
	}
	g.givenUp.forgetBelow(at.Floor)
	for c := g.oldest(); c != nil && g.pastDeadline(at.NowMS, c.Record); c = g.oldest() {
		g.expire(c)
		g.sweptMS = at.NowMS
	}
	for len(g.timers) > 0 && g.timers[0].dueMS <= at.NowMS {
		if c := g.timers[0]; g.exhausted(c.state) {
			g.expire(c)
		} else {
			g.put(c.next(ready, 0))
		}
		g.sweptMS = at.NowMS
	}
}

// Due returns the earliest time at which a sweep changes a cycle. It reports false if there is none.
func (g *Group) Due() (ms uint64, ok bool) {
	if c := g.oldest(); c != nil {
		ms, ok = c.CommittedAtMS+g.config.RecordDeadlineMS, true
	}
	if len(g.timers) > 0 && (!ok || g.timers[0].dueMS < ms) {
		ms, ok = g.timers[0].dueMS, true
	}
	return ms, ok
}

// Update applies a configuration that CheckUpdate has accepted. head is the stream's next sequence. Terminal cycles stay terminal.
func (g *Group) Update(at Moment, config cbqs.GroupConfig, head uint64) {
	g.Sweep(at)
	if old := g.config.RecordDeadlineMS; config.RecordDeadlineMS > old && at.NowMS > g.lapsed.CommittedAtMS+old {
		g.lapsed = Record{Sequence: head, CommittedAtMS: at.NowMS - old}
	}
	g.configure(config)
	g.changes = g.appendConfig(g.nextChange())
}

// configure sets the configuration and ends the waiting cycles that now have no attempt left.
func (g *Group) configure(config cbqs.GroupConfig) {
	fewer := config.MaxAttempts < g.config.MaxAttempts
	if g.config = config; !fewer {
		return
	}
	for _, c := range g.all() {
		if c.phase != leased && g.exhausted(c.state) {
			g.expire(c)
		}
	}
}

func (g *Group) all() (cycles []*cycle) {
	for _, l := range []*list.List{&g.order, &g.revived} {
		for e := l.Front(); e != nil; e = e.Next() {
			cycles = append(cycles, e.Value.(*cycle))
		}
	}
	return cycles
}

func (g *Group) pastDeadline(nowMS uint64, r Record) bool {
	return nowMS >= r.CommittedAtMS+g.config.RecordDeadlineMS
}

func (g *Group) exhausted(s state) bool { return s.attempt-s.free >= g.config.MaxAttempts }

func (g *Group) oldest() *cycle { return front(&g.order) }

func front(l *list.List) *cycle {
	if e := l.Front(); e != nil {
		return e.Value.(*cycle)
	}
	return nil
}

// put sets the state of a cycle. A record's first cycle must have the highest sequence.
func (g *Group) put(s state) {
	c := g.cycles[s.Sequence]
	if c != nil {
		g.unlink(c)
	} else {
		if g.cycles == nil {
			g.cycles, g.holders = map[uint64]*cycle{}, map[cbqs.Key]uint32{}
		}
		c = &cycle{state: s}
		c.element = g.enlist(c)
		g.cycles[s.Sequence] = c
	}
	c.state = s
	heap.Push(g.heapOf(c), c)
	if c.phase == leased {
		g.leased++
		g.holders[c.holder]++
	}
}

func (g *Group) enlist(c *cycle) *list.Element {
	if !c.revived {
		return g.order.PushBack(c)
	}
	g.givenUp.remove(c.Sequence)
	for e := g.revived.Back(); e != nil; e = e.Prev() {
		if e.Value.(*cycle).Sequence < c.Sequence {
			return g.revived.InsertAfter(c, e)
		}
	}
	return g.revived.PushFront(c)
}

// unlink takes a cycle out of its heap and frees its slot.
func (g *Group) unlink(c *cycle) {
	heap.Remove(g.heapOf(c), c.index)
	if c.phase == leased {
		g.leased--
		if g.holders[c.holder]--; g.holders[c.holder] == 0 {
			delete(g.holders, c.holder)
		}
	}
}

func (g *Group) heapOf(c *cycle) *cycleHeap {
	if c.phase == ready {
		return &g.ready
	}
	return &g.timers
}

// drop makes a cycle terminal.
func (g *Group) drop(c *cycle) {
	g.unlink(c)
	g.order.Remove(c.element) // a list ignores the elements of another
	g.revived.Remove(c.element)
	if delete(g.cycles, c.Sequence); len(g.cycles) == 0 {
		g.cycles, g.holders, g.timers, g.ready = nil, nil, nil, nil // maps do not shrink
	}
}

func (g *Group) expire(c *cycle) {
	g.drop(c)
	g.givenUp.add(cbqs.Run{First: c.Sequence, Last: c.Sequence})
	g.expired++
}
