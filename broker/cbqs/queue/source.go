package queue

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const (
	readBytes = 128 << 10 // limits read-ahead and one batch of deliveries; one record may exceed it

	// The size of an encoded Delivery without its payload.
	cursorOverhead = 120
	leaseOverhead  = cursorOverhead + len(cbqs.ID{})

	// longestSleep caps every timed wait, so that a clock jump is noticed.
	longestSleep = 200 * time.Millisecond
)

var errSourceClosed = errors.New("the subscription is closed")

// Source supplies the records of one subscription. Only one goroutine at a time may call Next; the other methods may run concurrently with
// it.
type Source struct {
	q     *Queue
	id    cbqs.ID
	life  context.Context
	end   context.CancelCauseFunc
	close sync.Once

	// One of these is set.
	cursor *cursor
	member *member
}

// Subscribe opens a source, which the caller must close. It waits until the lanes or the group that it names are durable.
func (q *Queue) Subscribe(ctx context.Context, g *cbqs.Grant, open *cbqs.OpenSubscription) (*Source, error) {
	if err := g.Authorize(open); err != nil {
		return nil, err
	}
	if _, err := q.trim(ctx); err != nil {
		return nil, err
	}
	s, life := &Source{q: q, id: open.SubscriptionID}, q.qs.life
	var err error
	if open.Group == nil {
		s.cursor, err = q.openCursor(ctx, open.Cursor)
	} else if s.member, err = q.join(ctx, open.Group, g.HolderKey); err == nil {
		life = s.member.feed.life
	}
	if err != nil {
		return nil, err
	}
	s.life, s.end = context.WithCancelCause(life)
	return s, nil
}

// Next waits for records and returns as many as fit the credit, counted in encoded frame bytes. Their leases are durable and the delivered
// rate is charged. If the first record does not fit, Next returns its frame size as needed. The caller sets SessionID and SubscriptionID.
// Cancelling ctx loses no record; any other error ends the source.
func (s *Source) Next(ctx context.Context, credit uint64) (deliveries []cbqs.Delivery, needed uint32, err error) {
	if s.life.Err() != nil {
		return nil, 0, context.Cause(s.life)
	}
	both, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.life, cancel)()
	if s.cursor != nil {
		deliveries, needed, err = s.cursor.next(both, credit)
	} else {
		deliveries, needed, err = s.member.next(both, credit)
	}
	switch {
	case err == nil:
		s.q.qs.deliveries.Add(uint64(len(deliveries)))
		return deliveries, needed, nil
	case ctx.Err() != nil:
		return nil, 0, ctx.Err()
	}
	s.end(err)
	return nil, 0, context.Cause(s.life)
}

// Take is like Next, for a one-off request without credit. It returns the first record whatever its size, and more while they fit maxBytes.
// If ctx ends while their leases are being stored, it still waits for them, so that no attempt is wasted.
func (s *Source) Take(ctx context.Context, maxBytes uint64) ([]cbqs.Delivery, error) {
	m := s.member
	if m != nil {
		m.anySize = true
	}
	for credit := maxBytes; ; {
		deliveries, needed, err := s.Next(ctx, credit)
		switch {
		case err != nil && m != nil && m.asked:
			select {
			case p := <-m.served:
				if m.asked = false; p.deliveries != nil {
					s.q.qs.deliveries.Add(uint64(len(p.deliveries)))
					return p.deliveries, nil
				}
			case <-s.life.Done():
			}
			return nil, err
		case needed == 0:
			return deliveries, err
		}
		credit = uint64(needed)
	}
}

// Progress returns the sequence up to which a cursor has returned every record, or 0 for a group. A batch counts only from the next call of
// Next, when the caller has sent it. LaneID is the source's lane, or 0 if it has several.
func (s *Source) Progress() cbqs.CursorProgress {
	p := cbqs.CursorProgress{SubscriptionID: s.id}
	if s.member != nil {
		p.LaneID = s.member.feed.lane
		return p
	}
	if s.cursor.lanes.Kind == cbqs.Exact {
		p.LaneID = s.cursor.lanes.IDs[0]
	}
	head, _ := s.q.log.Head()
	p.ScannedThrough = min(s.cursor.pending.Load(), head.Sequence) - 1
	return p
}

// DeferAttempts carries out [cbqs.DeferAttempts]. A cursor has no attempts, and ignores it.
func (s *Source) DeferAttempts() {
	if s.member != nil {
		s.member.deferred.Store(true)
	}
}

// Blocked returns why the group cannot lease to this source now: AccountSuspended, Backpressure, HolderInFlightLimitExceeded, or
// Internal if the store takes no lease.
func (s *Source) Blocked() error {
	if s.member == nil {
		return nil
	}
	return s.member.blocked()
}

// Close ends the source and interrupts a waiting Next. The source's leases last until they expire.
func (s *Source) Close() {
	s.end(errSourceClosed)
	if s.member != nil {
		s.close.Do(s.member.leave)
	}
}

func (q *Queue) delivery(r store.Record, lease *cbqs.ID) cbqs.Delivery {
	return cbqs.Delivery{Lease: lease, Header: cbqs.RecordHeader{StreamID: q.id, LaneID: r.Lane}, Sequence: r.Sequence, Payload: r.Payload}
}

// waitToRetry pauses after a failed store read. It returns an error only if a retry is pointless.
func (q *Queue) waitToRetry(ctx context.Context, err error) error {
	if ctx.Err() != nil {
		return err
	}
	if q.qs.warn("cannot read a stream", q.id, err); errors.Is(err, store.ErrDamaged) {
		return err
	}
	return store.Sleep(ctx, q.qs.config.Upkeep)
}
