package queue

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/broker/cbqs/group"
	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// maxRedelivered limits what one request adds to the journal.
const maxRedelivered = 1024

// listGivenUp answers ListGivenUp. Like backlog, it does not wait for the journal.
func (q *Queue) listGivenUp(ctx context.Context, r *cbqs.ListGivenUp) (cbqs.ResponseBody, error) {
	var records []store.Record
	var from store.Place
	var last *group.Group
	for read := 0; ; read += readBytes {
		if err := q.countMissed(ctx, r.GroupID); err != nil {
			return nil, err
		}
		if err := q.enter(ctx); err != nil {
			return nil, err
		}
		g, err := q.state.group(r.LaneID, r.GroupID)
		if err != nil {
			q.mu.Unlock()
			return nil, err
		}
		if g != last { // a reload may have moved the frontier back
			last, records = g, nil
			from.Sequence, from.Stored = g.Frontier()
		}
		at := q.moment()
		done := q.skipExpired(g, at, records)
		list := g.GivenUp(r.From, cbqs.MaxRuns)
		q.mu.Unlock()

		if from.Sequence < at.Floor {
			from = store.Place{Sequence: at.Floor}
		}
		head, _ := q.log.Head()
		if done || from.Sequence >= head.Sequence || read >= countBytes {
			list.Unfinished = !done && from.Sequence < head.Sequence
			return list, nil
		}
		var next store.Place
		if records, next, err = q.log.Read(ctx, cbqs.ScopeOf(r.LaneID), from, readBytes); err == nil {
			from = next
		} else if !errors.Is(err, cbqs.CursorTooOld) {
			return nil, err
		}
	}
}

// skipExpired gives up the records that have expired before the group saw them, as a feed does while the group has a consumer. It reports
// whether there is nothing more to skip. It runs under the lock.
func (q *Queue) skipExpired(g *group.Group, at group.Moment, records []store.Record) (done bool) {
	defer q.settle(g)
	g.Sweep(at)
	if q.paused() != nil || q.qs.config.Store.TakesState() != nil {
		return true
	}
	if _, behind := q.uncounted(g, at.Floor); behind { // the floor has just moved; the next request goes on
		return true
	}
	return slices.ContainsFunc(records, func(r store.Record) bool { return !g.Skip(at, cycleOf(r)) })
}

func (q *Queue) redeliver(s *cbqs.Snapshot, r *cbqs.Redeliver) (cbqs.ResponseBody, error) {
	g, err := q.state.group(r.LaneID, r.GroupID)
	if err := q.allow(s.CheckAccount(), err); err != nil {
		return nil, err
	}
	defer q.feeds[r.GroupID].wake()
	defer q.settle(g)
	at, done := q.moment(), &cbqs.Redelivered{}
	g.Sweep(at)
	if !q.state.mayTrack(g) {
		return nil, errTracked
	}
	for done.Records < maxRedelivered && q.state.mayTrack(g) {
		sequence := g.Redeliver(at, r.Among)
		if sequence == 0 {
			break
		}
		done.Records++
		done.Last = sequence
	}
	return done, nil
}

// limitRuns shortens the longest lists of given-up records, until the stream has no more runs than its state may hold.
func (q *Queue) limitRuns() {
	const batch = 256
	for b := q.state; b.runs > maxStreamRuns; {
		longest := slices.MaxFunc(slices.Collect(maps.Keys(b.listing)), func(g, other *group.Group) int {
			return cmp.Or(b.listing[g]-b.listing[other], cmp.Compare(g.Config().GroupID, other.Config().GroupID))
		})
		if n := min(longest.Runs(), b.runs-maxStreamRuns+batch); n > 0 {
			longest.Forget(n)
			q.add(entry(tagGroup, longest.Config().GroupID, longest.Changes()))
		}
		b.count(longest)
	}
}
