package commit

import (
	"cmp"
	"context"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Abandon cancels the unfinished work of a retired caller at one endpoint. of needs no id, and nc has the profile commit. What it counts as
// cancelled never runs. What has begun may finish, but an action is cancelled gracefully when its run next renews its claim.
func Abandon(ctx context.Context, nc *nats.Conn, of ep.Work, now func() time.Time) (cancelled, begun int, err error) {
	e := &endpoint{Env: &duty.Env{Space: of.Space, Now: now}, name: of.Endpoint, facts: store.Stream(nc, of.Space.Stream("EPF")),
		records: store.Bucket(nc, of.Space.Bucket("records"))}
	of.ID = "*"
	var running []*ep.Decision
	for stored, err := range e.facts.List(ctx, of.Fact("dec"), 0) {
		if err != nil {
			return cancelled, begun, err
		}
		d, err := ep.ParseDecision(of.Space, of.Endpoint, stored.Key, stored.Data)
		if err != nil || d.Decision != ep.Accepted { // no instance runs it
			continue
		}
		end, err := admission.EndOf(ctx, e.facts, of.Space, of.Endpoint, d)
		if err != nil {
			return cancelled, begun, err
		} else if end != admission.NotEnded {
			continue
		}
		switch ended, err := e.abandonQueued(ctx, d); {
		case err != nil:
			return cancelled, begun, err
		case ended:
			cancelled++
		case d.Pool() == "" && isAction(d):
			running = append(running, d)
		default:
			begun++
		}
	}
	for _, d := range running { // last, because their handlers would turn to the queued work
		if _, err := edit(ctx, e.records, e.claimKey(d), markCancelled); err != nil {
			return cancelled, begun, err
		}
		begun++
	}
	return cancelled, begun, nil
}

func markCancelled(c *ep.Claim) error {
	c.V, c.Cancel = 1, cmp.Or(c.Cancel, ep.Graceful)
	return nil
}

// abandonQueued ends work that no instance or worker has, and reports whether it was such.
func (e *endpoint) abandonQueued(ctx context.Context, d *ep.Decision) (ended bool, err error) {
	if d.Pool() != "" {
		answer, err := e.editLease(ctx, d, func(l *ep.Lease, now int64) error {
			if now >= l.LeaseDeadline {
				l.V, l.SourceSeq, l.Settled = 1, d.SourceSeq, settlement(d, ep.WorkCommitted, now)
				l.Settled.Error = ep.Errorf(ep.Cancelled, ep.Unknown, "the caller is retired")
			}
			return nil
		})
		return answer.Done(), err
	}
	c, err := edit(ctx, e.records, e.claimKey(d), func(c *ep.Claim) error {
		ended = c.Until <= e.now()
		if ended && isAction(d) {
			return markCancelled(c)
		} else if ended && c.Ended == (ep.ReceiptOutcome{}) {
			c.V, c.Ended = 1, ep.ReceiptOutcome{Code: ep.Cancelled}
		}
		return nil
	})
	switch {
	case err != nil || !ended:
	case isAction(d):
		_, err = e.concludeCancelled(ctx, d, c)
	default:
		_, err = e.concludeEffect(ctx, d)
	}
	return ended, err
}
