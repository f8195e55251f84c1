package queue

import (
	"cmp"
	"context"
	"errors"

	"github.com/cotalctl/cotalctl/broker/cbqs/group"
	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// countBytes is how much of the log one GetBacklog reads at most.
const countBytes = 8 << 20

var (
	errNoRoom     = cbqs.Errorf(cbqs.Internal, "the broker's store is full, so it cannot store a lease")
	errUnwritable = cbqs.Errorf(cbqs.Internal, "the broker cannot write to its store, so it cannot store a lease")
	errTracked    = cbqs.Errorf(cbqs.Backpressure, "too many records wait for another attempt")
)

// stall returns why a group gives a holder no lease now, or nil. It runs under the lock.
func (q *Queue) stall(g *group.Group, holder cbqs.Key) error {
	if err := cmp.Or(q.snapshot().CheckAccount(), g.Room(q.moment(), holder)); err != nil {
		return err
	}
	switch err := q.qs.config.Store.TakesState(); {
	case errors.Is(err, store.ErrFull):
		return errNoRoom
	case err != nil:
		return errUnwritable
	case g.Ready() == 0 && !q.state.mayTrack(g):
		return errTracked
	}
	return nil
}

// backlog answers GetBacklog. It does not wait for the journal, because it must answer while the store takes no writes.
func (q *Queue) backlog(ctx context.Context, holder cbqs.Key, r *cbqs.GetBacklog) (cbqs.ResponseBody, error) {
	if err := q.enter(ctx); err != nil {
		return nil, err
	}
	g, err := q.state.group(r.LaneID, r.GroupID)
	if err != nil {
		q.mu.Unlock()
		return nil, err
	}
	at, b := q.moment(), &cbqs.Backlog{}
	g.Sweep(at)
	q.settle(g)
	if stall, ok := errors.AsType[*cbqs.Error](q.stall(g, holder)); ok {
		b.Stalled, b.Cause = stall.Code, stall.Message
	}
	counts := g.Counts()
	b.Waiting, b.Leased, b.Resting = uint64(g.Ready()), uint64(counts.Leased), uint64(counts.Tracked-counts.Leased-g.Ready())
	var from store.Place
	from.Sequence, from.Stored = g.Frontier()
	wants, oneLane := g.Wants(at), q.state.lastLane == 0
	q.mu.Unlock()
	return b, q.countUnseen(ctx, b, r.LaneID, from, wants, oneLane)
}

// countUnseen adds the records from a group's frontier on. If the stream has one lane, all that follow a wanted record are wanted too.
func (q *Queue) countUnseen(ctx context.Context, b *cbqs.Backlog, lane uint64, from store.Place, wants func(group.Record) bool, oneLane bool) error {
	head, _ := q.log.Head()
	for read := 0; read < countBytes && from.Sequence < head.Sequence; read += readBytes {
		if floor := q.log.Floor(); from.Sequence < floor {
			from = store.Place{Sequence: floor}
		}
		records, next, err := q.log.Read(ctx, cbqs.ScopeOf(lane), from, readBytes)
		if err != nil && !errors.Is(err, cbqs.CursorTooOld) {
			return err
		}
		for _, r := range records {
			read += max(0, len(r.Payload)-readBytes) // one record may exceed readBytes
			switch {
			case r.Sequence >= head.Sequence || !wants(cycleOf(r)):
			case oneLane:
				b.Waiting += head.Sequence - r.Sequence
				return nil
			default:
				b.Waiting++
			}
		}
		from = next
	}
	b.Uncounted = head.Sequence - min(head.Sequence, from.Sequence)
	return nil
}
