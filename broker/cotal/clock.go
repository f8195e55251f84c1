package cotal

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

const (
	clockAge  = 10 * time.Second // how long a reading of the broker's clock is used
	rowMargin = 5 * time.Minute  // how long an entry outlives its credential, to allow for clock skew between servers
)

// brokerClock tracks the broker's time, by which credentials and entries expire. Between readings it uses the local monotonic clock.
type brokerClock struct {
	nc      *nats.Conn
	bucket  string
	reading sync.Mutex
	last    atomic.Pointer[clockReading]
}

type clockReading struct{ broker, local time.Time }

func (c *brokerClock) read(ctx context.Context, wait time.Duration) error {
	var info struct {
		Time time.Time `json:"ts"`
	}
	if err := jsapi.Once(c.nc, wait).Call(ctx, "STREAM.INFO.KV_"+c.bucket, nil, &info); err != nil {
		return refuse(Unavailable, "read the broker's clock: %w", err)
	}
	if info.Time.IsZero() {
		return refuse(Unavailable, "read the broker's clock: the answer for %s has no time", c.bucket)
	}
	c.last.Store(&clockReading{info.Time, time.Now()})
	return nil
}

func (c *brokerClock) now(ctx context.Context) time.Time {
	if time.Since(c.last.Load().local) > clockAge && c.reading.TryLock() {
		_ = c.read(ctx, time.Second) // keep the last reading while there is no leader
		c.reading.Unlock()
	}
	last := c.last.Load()
	return last.broker.Add(time.Since(last.local))
}

// now returns the time for expiry checks. It fails while the plane's clock and the broker's differ by more than MaxSkew.
func (p *Plane) now(ctx context.Context) (time.Time, error) {
	broker := p.clock.now(ctx)
	now := p.config.Now()
	if skew := now.Sub(broker).Abs(); skew > p.config.MaxSkew {
		return now, refuse(FailedPrecondition, "the clocks of the plane and the broker differ by %s; the limit is %s",
			skew.Round(time.Second), p.config.MaxSkew).hint("correct the clock; revocations work meanwhile")
	}
	return now, nil
}

// retention returns the TTL that keeps an entry until its credential has expired by the broker's clock. A BearerRoot gets no TTL: if its
// revoked entry expired, the next exchange would create it again.
func (p *Plane) retention(ctx context.Context, c rows.Cred) []ledger.Option {
	if c.BearerRoot() {
		return nil
	}
	return []ledger.Option{ledger.TTL(max(time.Unix(c.Expires, 0).Sub(p.clock.now(ctx)), 0) + rowMargin)}
}
