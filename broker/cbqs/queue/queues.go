// Package queue serves the requests and subscriptions of CBQS streams: lanes, groups, settings, rates and retention. Start in request.go,
// or in source.go for subscriptions. Section numbers are those of CIP-39.
//
// It is independent of the transport. Callers verify the grant and the session; this package makes checks 6 and 7 of §7 and the test of
// §6.2, and orders errors by §14. State changes in memory under one lock and is added to the stream's journal. Answers and deliveries wait
// until the journal is durable.
package queue

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/cotalctl/cotalctl/broker/cbqs/store"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Chain supplies the snapshots of streams. *chain.Cache implements it.
type Chain interface {
	Get(ctx context.Context, stream cbqs.ID) (*cbqs.Snapshot, error)
	Latest(stream cbqs.ID) *cbqs.Snapshot
	Changed(stream cbqs.ID) <-chan struct{}
}

// Config is what the queues need.
type Config struct {
	Store *store.Store
	Chain Chain
	Keys  []ed25519.PrivateKey // the provider's signing keys
	Now   func() time.Time     // nil means time.Now
	Log   *slog.Logger         // nil turns logging off

	// Upkeep is how often retention runs, and how long a stream stops writing state after a failure. 0 is 1 s.
	Upkeep time.Duration
}

// Queues holds the streams of one store. It is safe for concurrent use.
type Queues struct {
	config  Config
	life    context.Context
	end     context.CancelCauseFunc
	loads   singleflight.Group
	workers sync.WaitGroup

	mu     sync.RWMutex
	queues map[cbqs.ID]*Queue

	deliveries, expired atomic.Uint64
}

// Stats counts what the queues hold, and what they did since New.
type Stats struct {
	Streams    int // loaded streams
	Unwritable int // streams that write no state now, because their journal failed
	Lanes      int // active lanes
	Groups     int
	InFlight   int    // current leases
	Deliveries uint64 // records delivered by cursors and groups
	Expired    uint64 // delivery cycles that ended without an Ack
}

// New returns the queues of a store. It loads the stored streams in the background, so that their retention runs.
// The queues end with Close or with the store.
func New(config Config) *Queues {
	if config.Now == nil {
		config.Now = time.Now
	}
	config.Log, config.Upkeep = cmp.Or(config.Log, slog.New(slog.DiscardHandler)), cmp.Or(config.Upkeep, time.Second)
	qs := &Queues{config: config, queues: map[cbqs.ID]*Queue{}}
	qs.life, qs.end = context.WithCancelCause(context.Background())
	qs.spawn(func() {
		select {
		case <-config.Store.Done():
			qs.end(config.Store.Err())
		case <-qs.life.Done():
		}
	})
	qs.spawn(qs.loadStored)
	qs.spawn(qs.upkeep)
	return qs
}

// Close ends the queues and their sources. Requests that wait for a commit are still answered.
func (qs *Queues) Close() {
	qs.mu.Lock()
	qs.end(store.ErrClosed)
	qs.mu.Unlock()
	qs.workers.Wait()
}

// spawn runs f in a goroutine that Close waits for, unless the queues have ended.
func (qs *Queues) spawn(f func()) {
	qs.mu.RLock()
	defer qs.mu.RUnlock()
	if qs.life.Err() == nil {
		qs.workers.Go(f)
	}
}

// Get returns the queue of a stream, which is valid until Close. It writes nothing.
func (qs *Queues) Get(ctx context.Context, stream cbqs.ID) (*Queue, error) {
	if q := qs.loaded(stream); q != nil {
		return q, nil
	}
	if _, err := qs.config.Chain.Get(ctx, stream); err != nil {
		return nil, err
	}
	select {
	case result := <-qs.loads.DoChan(string(stream[:]), func() (any, error) { return qs.load(stream) }):
		return result.Val.(*Queue), result.Err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (qs *Queues) loaded(stream cbqs.ID) *Queue {
	qs.mu.RLock()
	defer qs.mu.RUnlock()
	return qs.queues[stream]
}

func (qs *Queues) all() []*Queue {
	qs.mu.RLock()
	defer qs.mu.RUnlock()
	return slices.Collect(maps.Values(qs.queues))
}

func (qs *Queues) load(stream cbqs.ID) (*Queue, error) {
	if q := qs.loaded(stream); q != nil {
		return q, nil
	}
	q, err := open(qs, stream)
	if err != nil {
		qs.warn("cannot load a stream", stream, err)
		return nil, err
	}
	qs.mu.Lock()
	defer qs.mu.Unlock()
	qs.queues[stream] = q
	return q, nil
}

// Stats returns the current counts.
func (qs *Queues) Stats() Stats {
	s := Stats{Deliveries: qs.deliveries.Load(), Expired: qs.expired.Load()}
	for _, q := range qs.all() {
		q.mu.Lock()
		s.Streams, s.Lanes, s.Groups, s.InFlight = s.Streams+1, s.Lanes+len(q.state.lanes), s.Groups+len(q.state.groups), s.InFlight+q.state.leased
		if q.paused() != nil {
			s.Unwritable++
		}
		q.mu.Unlock()
	}
	return s
}

func (qs *Queues) nowMS() uint64 { return uint64(max(qs.config.Now().UnixMilli(), 0)) }

// warn logs a failure, unless the queues or the store have already ended.
func (qs *Queues) warn(message string, stream cbqs.ID, err error) {
	if qs.life.Err() == nil && qs.config.Store.Err() == nil {
		qs.config.Log.Warn(message, "stream", stream, "error", err)
	}
}
