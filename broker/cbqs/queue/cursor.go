package queue

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// reader reads the records of a set of lanes in order.
type reader struct {
	lanes cbqs.Scope
	ahead []store.Record // read but not yet consumed
	from  store.Place    // where the next read starts
}

func (r *reader) read(ctx context.Context, log *store.Log) error {
	records, next, err := log.Read(ctx, r.lanes, r.from, readBytes)
	if err == nil {
		r.ahead, r.from = records, next
	}
	return err
}

func (r *reader) pop() {
	if r.ahead[0], r.ahead = (store.Record{}), r.ahead[1:]; len(r.ahead) == 0 {
		r.ahead = nil
	}
}

// sequence returns the lowest sequence that may still come.
func (r *reader) sequence() uint64 {
	if len(r.ahead) > 0 {
		return r.ahead[0].Sequence
	}
	return r.from.Sequence
}

// cursor delivers records in order, without leases.
type cursor struct {
	q *Queue
	reader
	pending atomic.Uint64 // the reader's sequence before its last batch; Source.Progress reads it
}

func (q *Queue) openCursor(ctx context.Context, source *cbqs.CursorSource) (*cursor, error) {
	c := &cursor{q: q, reader: reader{lanes: source.Lanes}}
	err := q.await(ctx, func() (err error) {
		if ids := source.Lanes.IDs; len(ids) > 0 && ids[0] > q.state.lastLane {
			return errNoLane // a set may name future lanes, but at least one lane must exist
		}
		c.from, err = q.resolve(source.Start)
		c.pending.Store(c.from.Sequence)
		return err
	})
	return c, err
}

func (c *cursor) next(ctx context.Context, credit uint64) ([]cbqs.Delivery, uint32, error) {
	for {
		switch err := c.fill(ctx); {
		case errors.Is(err, cbqs.CursorTooOld):
			return nil, 0, c.q.await(ctx, func() error { return err })
		case err != nil:
			if err := c.q.waitToRetry(ctx, err); err != nil {
				return nil, 0, err
			}
			continue
		}
		if size := cursorOverhead + len(c.ahead[0].Payload); uint64(size) > credit {
			return nil, uint32(size), nil
		}
		deliveries, wait := c.take(credit)
		if deliveries != nil {
			return deliveries, 0, nil
		}
		if err := store.Sleep(ctx, min(wait, longestSleep)); err != nil {
			return nil, 0, err
		}
	}
}

// fill waits until the next record is buffered. It fails if retention has dropped that record, even if it is already buffered.
func (c *cursor) fill(ctx context.Context) error {
	for ctx.Err() == nil {
		c.pending.Store(c.sequence())
		floor, err := c.q.trim(ctx)
		switch head, grown := c.q.log.Head(); {
		case err != nil:
			return err
		case c.sequence() < floor:
			return cbqs.TooOld(floor)
		case len(c.ahead) > 0:
			return nil
		case c.from.Sequence < head.Sequence:
			if err := c.read(ctx, c.q.log); err != nil {
				return err
			}
		default:
			select {
			case <-grown:
			case <-ctx.Done():
			}
		}
	}
	return ctx.Err()
}

// take returns the records that fit the credit and the delivered rate. If the rate stopped it, it also returns how long to wait.
func (c *cursor) take(credit uint64) (deliveries []cbqs.Delivery, wait time.Duration) {
	now, rate := c.q.qs.config.Now(), c.q.durableSettings().MaxDeliveredBytesPerSec
	for ; len(c.ahead) > 0; c.pop() {
		size := cursorOverhead + len(c.ahead[0].Payload)
		if uint64(size) > credit {
			break
		}
		if wait = c.q.spendOnDelivery(now, rate, size); wait > 0 {
			break
		}
		deliveries, credit = append(deliveries, c.q.delivery(c.ahead[0], nil)), credit-uint64(size)
	}
	return deliveries, wait
}
