package queue

import (
	"cmp"
	"context"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// appendOverhead is the size of an encoded AppendRequestV2 without its payload.
const appendOverhead = 12

var (
	errStreamRate = cbqs.Errorf(cbqs.RateLimited, "the stream is over its max_append_bytes_per_sec")
	errHolderRate = cbqs.Errorf(cbqs.RateLimited, "the holder is over the max_append_bytes_per_sec of its grant")
)

// hold queues appends, in order, until a journal write that they depend on is durable.
type hold struct{ appends []func(error) }

// traffic tracks the pending appends and waiting feeds of one lane.
type traffic struct {
	appends int                // accepted, and not answered yet
	drained []func()           // called when appends drops to 0
	feeds   map[*feed]struct{} // woken by the next record
}

// append is the hot path. It uses the journal only while a lane or the settings are being written.
func (q *Queue) append(ctx context.Context, g *cbqs.Grant, s *cbqs.Snapshot, r *cbqs.Append, done func(cbqs.ResponseBody, error)) {
	denied := cmp.Or(g.Authorize(r), q.checkAccount(s))
	if err := q.enter(ctx); err != nil {
		done(nil, cmp.Or(denied, err))
		return
	}
	lane, payload, refusal := r.LaneID, r.Payload, q.admit(g, s, r, denied)
	if refusal == nil {
		q.trafficOf(lane).appends++
	}
	if h := q.unsettled; h != nil && denied == nil {
		h.appends = append(h.appends, func(err error) { q.commit(lane, payload, refusal, err, done) })
		q.mu.Unlock()
		return
	}
	q.mu.Unlock()
	q.commit(lane, payload, refusal, nil, done)
}

// solvency is the result of checking the stream's account (§6.2) for one snapshot.
type solvency struct {
	snapshot *cbqs.Snapshot
	err      error
}

// checkAccount caches s.CheckAccount for the last snapshot, because big.Int arithmetic is too slow for every append.
func (q *Queue) checkAccount(s *cbqs.Snapshot) error {
	last := q.solvency.Load()
	if last == nil || last.snapshot != s {
		last = &solvency{s, s.CheckAccount()}
		q.solvency.Store(last)
	}
	return last.err
}

// admit checks an append in the order of §14. The append is charged to the rates even if it is refused (§13).
func (q *Queue) admit(g *cbqs.Grant, s *cbqs.Snapshot, r *cbqs.Append, denied error) error {
	settings := settingsOr(q.state.settings, s)
	nowMS, bytes := q.qs.nowMS(), uint64(appendOverhead+len(r.Payload))
	holder := q.holders[g.HolderKey]
	if holder == nil {
		holder = new(window)
		q.holders[g.HolderKey] = holder
	}
	_, holderRate := g.Limits(settings)
	err := cmp.Or(denied, q.state.checkOpen(r.LaneID), g.CheckSize(settings, r),
		unless(q.appended.admits(nowMS, settings.MaxAppendBytesPerSec, bytes), errStreamRate),
		unless(holder.admits(nowMS, holderRate, bytes), errHolderRate))
	if err == nil && q.state.handles == nil {
		err = q.prepare() // create the journal: retention finds only streams that have one
	}
	q.appended.charge(settings.MaxAppendBytesPerSec, bytes, err == nil)
	holder.charge(holderRate, bytes, err == nil)
	return err
}

func unless(ok bool, err error) error {
	if ok {
		return nil
	}
	return err
}

// commit answers a refused append or stores an accepted one. failure is the error of the write that the append waited for, if any.
func (q *Queue) commit(lane uint64, payload []byte, refusal, failure error, done func(cbqs.ResponseBody, error)) {
	if refusal != nil {
		done(nil, cmp.Or(failure, refusal))
		return
	}
	answer := func(sequence uint64, err error) {
		if err != nil {
			done(nil, err)
		} else {
			done(&cbqs.Appended{Sequence: sequence}, nil)
		}
		for _, f := range q.endAppend(lane) { // only now, or a CloseLane could be answered before this append
			f()
		}
	}
	if failure != nil {
		answer(0, failure)
	} else {
		q.log.Append(lane, payload, answer)
	}
}

// endAppend wakes the lane's feeds. After the lane's last pending append, it returns the callbacks of whenDrained.
func (q *Queue) endAppend(lane uint64) (drained []func()) {
	q.mu.Lock()
	defer q.mu.Unlock()
	t := q.traffic[lane]
	for f := range t.feeds {
		f.wake()
	}
	if t.appends, t.feeds = t.appends-1, nil; t.appends > 0 {
		return nil
	}
	delete(q.traffic, lane)
	return t.drained
}

func (q *Queue) trafficOf(lane uint64) *traffic {
	if q.traffic[lane] == nil {
		q.traffic[lane] = new(traffic)
	}
	return q.traffic[lane]
}

// whenDrained runs f once no append to a closed lane waits for its commit.
func (q *Queue) whenDrained(lane uint64, f func()) {
	q.mu.Lock()
	if t := q.traffic[lane]; t != nil && t.appends > 0 {
		t.drained = append(t.drained, f)
		q.mu.Unlock()
		return
	}
	q.mu.Unlock()
	f()
}

// holdAppends delays later appends until the current write is durable. Otherwise a crash could leave a record in a lane that was never
// created, or undo the reason for a refusal.
func (q *Queue) holdAppends() {
	h := new(hold)
	q.unsettled = h
	q.after(func(err error) {
		for appends := q.release(h); appends != nil; appends = q.release(h) {
			for _, f := range appends {
				f(err)
			}
		}
	})
}

// release returns the held appends. The hold ends only when it is empty, so that no later append overtakes them.
func (q *Queue) release(h *hold) (appends []func(error)) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if appends, h.appends = h.appends, nil; appends == nil && q.unsettled == h {
		q.unsettled = nil
	}
	return appends
}
