package service

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/callout"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
)

// A server does not say whether an answer came in time. So a period counts as jammed if it has many requests, and either the service has
// refused a quarter for lack of time, or the server is slow to answer the service itself.
const (
	herdPeriod   = 2 * time.Second
	herdRequests = 100
	slowServer   = 500 * time.Millisecond
	herdPeriods  = 5 // a herd that spreads out by itself is over sooner
)

// herd notices that clients keep each other out.
type herd struct {
	requests, overloaded atomic.Int64 // in this period
	jammed               int          // periods, since the last long calm
	calm                 int          // periods since the last jammed one
	stuck                atomic.Bool
}

func (h *herd) count(o callout.Outcome) {
	h.requests.Add(1)
	if o.Refusal != nil && o.Refusal.Reason == callout.ReasonOverloaded {
		h.overloaded.Add(1)
	}
}

// endPeriod reports whether stuck has changed.
func (h *herd) endPeriod(serverIsSlow func() bool) bool {
	requests := h.requests.Swap(0)
	busy := requests >= herdRequests
	refusing := h.overloaded.Swap(0) > requests/4
	h.calm++
	if busy && (refusing || serverIsSlow()) {
		h.jammed++
		h.calm = 0
	}
	if h.calm >= herdPeriods {
		h.jammed = 0
	}
	stuck := h.jammed >= herdPeriods
	return h.stuck.Swap(stuck) != stuck
}

// watchHerd logs the beginning and the end of each herd, until ctx ends.
func (s *Service) watchHerd(ctx context.Context, conn *nats.Conn) {
	slow := func() bool { return conn.FlushTimeout(slowServer) != nil }
	for retry.Sleep(ctx, retry.Aligned(herdPeriod)) == nil {
		if !s.herd.endPeriod(slow) {
			continue
		}
		stuck := s.herd.stuck.Load()
		s.metrics.herd.Set(daemon.Bit(stuck))
		if stuck {
			s.log.Error("a herd of clients is not getting in", "hint", issuer.HerdHint)
		} else {
			s.log.Info("the herd has ended")
		}
	}
}
