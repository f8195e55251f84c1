package queue

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// trim advances the floor as §12 requires. It may read the store, so the lock must not be held.
func (q *Queue) trim(ctx context.Context) (floor uint64, err error) {
	return q.log.Trim(ctx, q.durableSettings())
}

// showsFloor reports whether a refusal can reveal that retention has dropped a record. The floor must be durable before a client
// gets such a refusal, or a restart could bring the record back.
func showsFloor(refusal error) bool {
	return errors.Is(refusal, cbqs.CursorTooOld) || errors.Is(refusal, cbqs.LeaseStale) || errors.Is(refusal, cbqs.CheckpointNotFound)
}

// writeFloor journals the floor if it has moved. If the store is too full for that entry, purging is allowed anyway.
func (q *Queue) writeFloor() {
	floor := q.log.Floor()
	if floor <= q.state.floor {
		return
	}
	if err := q.prepare(); err != nil {
		q.allowPurge(floor, err)
		return
	}
	q.write(entry(tagFloor, floor, nil))
	q.after(func(err error) {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.allowPurge(floor, err)
	})
}

func (q *Queue) allowPurge(floor uint64, written error) {
	if written == nil || errors.Is(written, store.ErrFull) {
		q.purgeable = max(q.purgeable, floor)
	}
}

// upkeep periodically applies retention and lease expiry to all streams.
func (qs *Queues) upkeep() {
	for retry.Sleep(qs.life, qs.config.Upkeep) == nil {
		for _, q := range qs.all() {
			if err := q.upkeep(); err != nil {
				qs.warn("cannot apply the retention of a stream", q.id, err)
			}
		}
	}
}

// upkeep applies retention and lease expiry once. It does not wait for a commit, so it purges only up to the floor that an earlier call
// wrote.
func (q *Queue) upkeep() error {
	ctx, cancel := context.WithTimeout(q.qs.life, time.Minute)
	defer cancel()
	if _, err := q.trim(ctx); err != nil {
		return err
	}
	if err := q.enter(ctx); err != nil {
		return err
	}
	q.writeFloor()
	at, purgeable := q.moment(), q.purgeable
	for _, g := range slices.Collect(maps.Keys(q.state.busy)) {
		g.Sweep(at)
		q.settle(g)
	}
	maps.DeleteFunc(q.holders, func(_ cbqs.Key, w *window) bool { return w.idle(at.NowMS) })
	q.mu.Unlock()

	if purgeable == q.purged {
		return nil
	}
	q.countBeforePurge(ctx, purgeable)
	err := q.log.Purge(ctx, purgeable)
	if err == nil {
		q.purged = purgeable
	}
	return err
}

// loadStored loads every stream of the store. It retries as long as the chain has no snapshot of one of them.
func (qs *Queues) loadStored() {
	for pause := retry.NewBackoff(qs.config.Upkeep, time.Minute); ; {
		streams, err := qs.config.Store.Streams(qs.life)
		for _, stream := range streams {
			if _, failure := qs.Get(qs.life, stream); failure != nil {
				err = failure
				qs.warn("cannot load a stored stream; its retention waits until it is loaded", stream, err)
			}
		}
		if err == nil || pause.Sleep(qs.life) != nil {
			return
		}
	}
}
