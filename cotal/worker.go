package cotal

import (
	"context"
	"time"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Lease is an item of a pool that a worker may work on until the deadline.
type Lease struct {
	ep.LeaseTuple
	Item     *ep.Item // Item.Fingerprint is the idempotency key of the work
	Deadline time.Time

	endpoint *Endpoint
	length   time.Duration
}

// Lease waits for the next item of one of the endpoint's pools, and leases it for the given length of time: 30 s if 0, and a minute at most.
// An item that is not committed in time goes to the next worker.
func (e *Endpoint) Lease(ctx context.Context, pool string, length time.Duration) (*Lease, error) {
	for {
		// The pool's owner must answer before ctx ends. If the answer is lost, the item is blocked until its lease expires.
		wait := rail.DefaultDeadline / 3
		if deadline, ok := ctx.Deadline(); ok {
			wait = max(min(wait, time.Until(deadline)/2), time.Millisecond)
		}
		var got ep.Leased
		call, cancel := context.WithTimeout(ctx, rail.DefaultDeadline)
		err := e.Call(call, ep.LeaseWork, ep.LeaseArgs{Pool: pool, WaitMs: milliseconds(wait), LeaseMs: milliseconds(length)}, &got)
		if cancel(); err != nil {
			return nil, err
		} else if got.Item == nil {
			continue
		} else if got.Item.Request == nil || time.Now().UnixMilli() >= got.Item.WorkExpiry {
			return nil, ep.Errorf(ep.Expired, ep.Executed, "item %.64q has expired, or has no request", got.Item.ID)
		}
		return &Lease{got.Lease, got.Item, time.UnixMilli(got.LeaseDeadline), e, length}, nil
	}
}

// milliseconds rounds up, and is 0 for a negative time.
func milliseconds(d time.Duration) uint64 {
	return uint64(max(d, 0)+time.Millisecond-1) / uint64(time.Millisecond)
}

// Decode reads the item's arguments into v.
func (l *Lease) Decode(v any) error { return (&Request{Request: *l.Item.Request}).Decode(v) }

// Renew restarts the lease's timer. After an error the item may be another worker's.
func (l *Lease) Renew(ctx context.Context) error {
	var got ep.Leased
	err := l.endpoint.Call(ctx, ep.LeaseWork, ep.LeaseArgs{Renew: &l.LeaseTuple, LeaseMs: milliseconds(l.length)}, &got)
	if err == nil {
		l.Deadline = time.UnixMilli(got.LeaseDeadline)
	}
	return err
}

// Commit ends the item with a result, or with the failure if that is not nil. It is safe to repeat, and the first result wins. It fails
// with expired if the lease has run out, and with conflict if a newer lease exists.
func (l *Lease) Commit(ctx context.Context, result any, failure error) error {
	c := l.endpoint.Contract.Commands[l.Item.Request.Op.Command]
	if c == nil {
		return declined(ep.ContractMismatch, "%s has no command %.40q", l.endpoint.Name, l.Item.Request.Op.Command)
	}
	args := ep.CommitArgs{Lease: l.LeaseTuple}
	if args.Data, args.Error = rail.Run(c, func() (any, error) { return result, failure }); failure == nil && args.Error != nil {
		return declined(ep.BadRequest, "%s", args.Error.Message)
	}
	return l.endpoint.Call(ctx, ep.CommitWork, args, nil)
}
