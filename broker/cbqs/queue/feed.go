package queue

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/group"
	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// feed leases the records of one group to its subscriptions, round-robin. It runs one goroutine and exists only while the group has
// subscriptions.
type feed struct {
	q        *Queue
	id, lane uint64
	life     context.Context
	end      context.CancelCauseFunc
	woken    chan struct{}

	// Under the queue's lock.
	members int
	waiting []*pull // oldest first

	// Only the goroutine uses these.
	group  *group.Group // the group that the readers were positioned for; a reload replaces it
	fresh  reader       // reads records that the group has not seen yet
	again  reader       // reads records to retry
	sought uint64       // the sequence that the reader f.again is seeking, or 0
}

// plan tells a feed to read, sleep or wait for the chain before it leases more. The zero value waits until the feed is woken.
type plan struct {
	read  *reader
	sleep time.Duration
	count bool // count the missed records
	chain bool // wait for a new snapshot
}

func (q *Queue) startFeed(source *cbqs.GroupSource) *feed {
	lanes := cbqs.ScopeOf(source.LaneID)
	f := &feed{q: q, id: source.GroupID, lane: source.LaneID, woken: make(chan struct{}, 1),
		fresh: reader{lanes: lanes}, again: reader{lanes: lanes}}
	f.life, f.end = context.WithCancelCause(q.qs.life)
	q.feeds[f.id] = f
	q.qs.spawn(func() {
		for f.life.Err() == nil {
			if err := f.step(); err != nil && !errors.Is(err, cbqs.CursorTooOld) { // the next step starts at the floor
				if err := q.waitToRetry(f.life, err); err != nil {
					f.end(err)
				}
			}
		}
	})
	return f
}

func (f *feed) stop() {
	f.end(errSourceClosed)
	if f.q.feeds[f.id] == f {
		delete(f.q.feeds, f.id)
	}
	if t := f.q.traffic[f.lane]; t != nil {
		if delete(t.feeds, f); t.appends+len(t.feeds) == 0 {
			delete(f.q.traffic, f.lane)
		}
	}
}

// wake makes the feed run another step. It accepts a nil feed, for a group without subscriptions.
func (f *feed) wake() {
	if f != nil {
		wake.Up(f.woken)
	}
}

// withdraw removes a member's pull and reports whether it had one.
func (f *feed) withdraw(m *member) bool {
	before := len(f.waiting)
	f.waiting = slices.DeleteFunc(f.waiting, func(p *pull) bool { return p.member == m })
	return len(f.waiting) < before
}

func (f *feed) step() error {
	q := f.q
	changed := q.qs.config.Chain.Changed(q.id)
	if _, err := q.trim(f.life); err != nil {
		return err
	}
	if err := q.enter(f.life); err != nil {
		return err
	}
	p, err := f.serve()
	q.mu.Unlock()
	if err != nil {
		return err
	} else if p.count {
		return q.countMissed(f.life, f.id)
	} else if p.read != nil {
		return p.read.read(f.life, q.log)
	}
	var timer <-chan time.Time
	if p.sleep > 0 {
		timer = time.After(min(p.sleep, longestSleep))
	}
	if !p.chain {
		changed = nil
	}
	select {
	case <-f.woken:
	case <-timer:
	case <-changed:
	case <-f.life.Done():
	}
	return nil
}

// serve leases as many records as it can and passes them to the members once the leases are durable. It runs under the lock.
func (f *feed) serve() (plan, error) {
	q, g := f.q, f.q.state.groups[f.id]
	switch s := q.snapshot(); {
	case g == nil || len(f.waiting) == 0:
		return plan{}, nil
	case q.checkAccount(s) != nil || s.Stream.Status != cbqs.Active: // §6.2
		return plan{chain: true}, nil
	case q.paused() != nil:
		return plan{sleep: q.qs.config.Upkeep}, nil
	case g != f.group:
		f.group, f.fresh.ahead = g, nil
		f.fresh.from.Sequence, f.fresh.from.Stored = g.Frontier()
	}
	at, before := q.moment(), q.written
	p, err := f.deal(at)
	q.settle(g)
	if dueMS, ok := g.Due(); ok && p.sleep == 0 {
		p.sleep = time.Duration(max(dueMS, at.NowMS+1)-at.NowMS) * time.Millisecond
	}
	var served []*pull
	f.waiting = slices.DeleteFunc(f.waiting, func(p *pull) bool {
		if p.deliveries == nil && p.needed == 0 {
			return false
		}
		served = append(served, p)
		return true
	})
	if served != nil || q.written != before {
		q.after(func(err error) {
			for _, p := range served {
				if err != nil {
					p.deliveries, p.needed = nil, 0 // the member asks again
				}
				p.served <- p
			}
		})
	}
	return p, err
}

// deal leases one record to each waiting member, round-robin. It uses only buffered records, which limits how much one call adds to the
// journal.
func (f *feed) deal(at group.Moment) (plan, error) {
	q, g := f.q, f.group
	now, rate := q.qs.config.Now(), q.durableSettings().MaxDeliveredBytesPerSec
	for turns := slices.Clone(f.waiting); len(turns) > 0; turns = turns[1:] {
		p := turns[0]
		if p.ctx.Err() != nil || g.Room(at, p.holder) != nil {
			continue
		}
		r, need, err := f.nextReader(at)
		if r == nil {
			return need, err
		}
		record := r.ahead[0]
		size := leaseOverhead + len(record.Payload)
		if p.first && p.deliveries == nil {
			p.credit = max(p.credit, uint64(size))
		} else if uint64(size) > p.credit {
			if p.deliveries == nil {
				p.needed = uint32(size)
			}
			continue
		}
		if wait := q.spendOnDelivery(now, rate, size); wait > 0 {
			return plan{sleep: wait}, nil
		}
		lease := g.Lease
		if p.deferred.Load() {
			lease = g.Lend
		}
		handle := q.state.handles.Seal(lease(at, cycleOf(record), p.holder))
		p.deliveries, p.credit = append(p.deliveries, q.delivery(record, &handle)), p.credit-uint64(size)
		r.pop()
		turns = append(turns, p)
	}
	return plan{}, nil
}

// nextReader returns the reader whose first buffered record is the group's next. If there is none, it returns a plan to get that record.
func (f *feed) nextReader(at group.Moment) (*reader, plan, error) {
	if retry, ok := f.group.Retry(at); ok {
		return f.seekAgain(retry)
	}
	f.again.ahead, f.again.from, f.sought = nil, store.Place{}, 0
	if _, behind := f.q.uncounted(f.group, at.Floor); behind {
		return nil, plan{count: true}, nil
	}
	for len(f.fresh.ahead) > 0 && f.group.Skip(at, cycleOf(f.fresh.ahead[0])) {
		f.fresh.pop()
	}
	if !f.q.state.mayTrack(f.group) {
		return nil, plan{sleep: longestSleep}, nil
	} else if len(f.fresh.ahead) > 0 {
		return &f.fresh, plan{}, nil
	}
	if f.fresh.from.Sequence < at.Floor {
		f.fresh.from = store.Place{Sequence: at.Floor}
	}
	if head, _ := f.q.log.Head(); f.fresh.from.Sequence < head.Sequence {
		return nil, plan{read: &f.fresh}, nil
	}
	if f.life.Err() == nil { // do not register after stop has run
		t := f.q.trafficOf(f.lane)
		if t.feeds == nil {
			t.feeds = map[*feed]struct{}{}
		}
		t.feeds[f] = struct{}{}
	}
	return nil, plan{}, nil
}

// seekAgain moves f.again to a record that needs a retry. One read often buffers the following retries too.
func (f *feed) seekAgain(want group.Record) (*reader, plan, error) {
	r := &f.again
	for len(r.ahead) > 0 && r.ahead[0].Sequence < want.Sequence {
		r.pop()
	}
	switch {
	case len(r.ahead) > 0 && r.ahead[0].Sequence == want.Sequence:
		f.sought = 0
		return r, plan{}, nil
	case f.sought != want.Sequence:
		f.sought, r.ahead, r.from = want.Sequence, nil, store.Place{Sequence: want.Sequence, Stored: want.Stored}
	case r.sequence() > want.Sequence:
		return nil, plan{}, fmt.Errorf("%w: record %d is missing", store.ErrDamaged, want.Sequence)
	}
	return nil, plan{read: r}, nil
}

func cycleOf(r store.Record) group.Record {
	return group.Record{Sequence: r.Sequence, Stored: r.Stored, CommittedAtMS: r.CommittedAtMS}
}
