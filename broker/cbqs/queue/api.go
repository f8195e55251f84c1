// Package queue serves the requests and subscriptions of CBQS streams. It knows no transport.
package queue

import (
	"context"
	"crypto/ed25519"
	"errors"
	"log/slog"
	"time"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Chain gives the snapshots of streams. A *chain.Cache is one.
type Chain interface {
	Get(ctx context.Context, stream cbqs.ID) (*cbqs.Snapshot, error)
	Latest(stream cbqs.ID) *cbqs.Snapshot
	Changed(stream cbqs.ID) <-chan struct{}
}

// Config is what the queues need.
type Config struct {
	Store any // a *store.Store
	Chain Chain
	Keys  []ed25519.PrivateKey // the provider's signing keys
	Now   func() time.Time     // nil is time.Now
	Log   *slog.Logger         // nil discards
}

// Queues holds the streams of one store.
type Queues struct{}

// Stats counts what the queues hold, and what they did since New.
type Stats struct {
	Streams    int    // loaded
	Unwritable int    // streams whose journal cannot be written
	Lanes      int    // active ones
	Groups     int    // of all streams
	InFlight   int    // leases
	Appends    uint64 // acknowledged
	Deliveries uint64 // of cursors and groups
	Expired    uint64 // delivery cycles that ended without an Ack
}

// Queue is one stream.
type Queue struct{}

// Source is the records of one subscription.
type Source struct{}

// New returns the queues of a store.
func New(Config) *Queues { return &Queues{} }

// Close ends the queues and their sources.
func (qs *Queues) Close() {}

// Stats returns the counters.
func (qs *Queues) Stats() Stats { return Stats{} }

// Get returns the queue of a stream, which is valid until Close.
func (qs *Queues) Get(ctx context.Context, stream cbqs.ID) (*Queue, error) {
	return nil, errors.ErrUnsupported
}

// Do serves any request but the four about subscriptions. Done runs once and must not block.
func (q *Queue) Do(ctx context.Context, g *cbqs.Grant, s *cbqs.Snapshot, request cbqs.RequestBody, done func(cbqs.ResponseBody, error)) {
	done(nil, errors.ErrUnsupported)
}

// Subscribe opens a source.
func (q *Queue) Subscribe(ctx context.Context, g *cbqs.Grant, s *cbqs.Snapshot, open *cbqs.OpenSubscription) (*Source, error) {
	return nil, errors.ErrUnsupported
}

// Spend charges a frame to the delivered rate and returns 0, or charges nothing and returns how long the budget is exhausted.
func (q *Queue) Spend(frameBytes int) (wait time.Duration) { return 0 }

// Next waits for records and returns as many as fit credit, or the size of a frame that does not fit.
func (s *Source) Next(ctx context.Context, credit uint64) (deliveries []cbqs.Delivery, needed uint32, err error) {
	return nil, 0, errors.ErrUnsupported
}

// Progress says how far a cursor has scanned. It may be called while Next waits.
func (s *Source) Progress() cbqs.CursorProgress { return cbqs.CursorProgress{} }

// Blocked says why a group gives this source no lease now: Backpressure, HolderInFlightLimitExceeded, AccountSuspended, or nil.
func (s *Source) Blocked() error { return nil }

// Close ends the source. It may be called while Next waits, and twice.
func (s *Source) Close() {}
