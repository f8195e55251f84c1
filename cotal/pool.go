package cotal

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// The instance that owns a pool keeps no state for a leased item. The broker redelivers the item when the lease ends, and the lease record
// says how to acknowledge it. So a commit may go to any instance.

const (
	defaultLeaseMs = 30_000
	maxLeaseWait   = 30 * time.Second
)

func (j *journal) pool(pool string) *store.Durable {
	name := ep.Token(j.Endpoint)
	return &store.Durable{Conn: j.authority, Stream: j.conn.space.Stream("EPW"), Name: "pool_" + name + "_" + pool,
		Filter: j.conn.space.Subject("epw", name, pool, ">")}
}

// worksPool reports whether the instance has handlers for a pool's commands. It needs one for each, because it cannot choose which items it
// gets.
func (j *journal) worksPool(pool string) (bool, error) {
	var with, without string
	for _, name := range j.Contract.Names() {
		if j.Contract.Commands[name].Pool == pool && j.handlers[name] != nil {
			with = name
		} else if j.Contract.Commands[name].Pool == pool {
			without = name
		}
	}
	if with != "" && without != "" {
		return false, fmt.Errorf("%s has a handler and %s has none: either all commands of pool %s must have one, or none", with, without, pool)
	}
	return with != "", nil
}

// item parses a delivery from a pool, and returns the lease to request. A corrupt item is returned as nil and stays pending.
func (j *journal) item(pool string, m *store.Delivery, worker ep.Caller) (*ep.Item, ep.Lease) {
	var item ep.Item
	if ep.UnmarshalClosed(m.Data, &item) != nil || item.Request == nil || item.Request.ID != item.ID ||
		(ep.Work{Space: j.conn.space, Endpoint: j.Endpoint, Caller: item.Caller, ID: item.ID}).Item(pool) != m.Subject {
		return nil, ep.Lease{}
	}
	return &item, ep.Lease{Worker: worker, Attempt: m.Attempt, Delivery: ep.Position{Stream: m.Seq, Consumer: m.ConsumerSeq}}
}

// takeItem runs an item in this instance, under a lease like any other worker's.
func (j *journal) takeItem(pool string, m *store.Delivery) {
	if item, lease := j.item(pool, m, j.conn.self); item != nil {
		r := j.newRun(item.Request, item.Caller, item.Fingerprint, item.SourceSeq)
		r.template.Lease, r.due = lease, time.UnixMilli(item.WorkExpiry)
		r.start(m)
	}
}

// lease serves the reserved command "lease". The worker is the caller, as authenticated by the broker.
func (j *journal) lease(ctx context.Context, in *rail.Request) (any, error) {
	var args ep.LeaseArgs
	if err := closedArgs(in, &args); err != nil {
		return nil, err
	}
	step := ep.Settle{Step: ep.StepLease, ForMs: cmp.Or(args.LeaseMs, defaultLeaseMs), Lease: ep.Lease{Worker: in.Address.Caller}}
	if args.Renew != nil {
		return j.renew(ctx, *args.Renew, step)
	} else if !slices.Contains(j.Contract.Pools(), args.Pool) {
		return nil, ep.Refuse(ep.NotFound, "%s has no pool %.40q", j.Endpoint, args.Pool)
	}
	items := j.pool(args.Pool)
	defer items.Close()
	deadline, _ := ctx.Deadline()
	until := time.Now().Add(min(time.Duration(min(args.WaitMs, milliseconds(maxLeaseWait)))*time.Millisecond, time.Until(deadline)/2))
	for j.intake.Err() == nil {
		// Pulls are short so that a stopping service answers promptly.
		batch, err := items.Fetch(ctx, 1, min(max(time.Until(until), 0), pullWait/2))
		if len(batch) > 0 {
			if leased, err := j.assign(ctx, args.Pool, batch[0], step); leased.Item != nil || err != nil {
				return leased, err
			}
		} else if err != nil {
			return nil, ep.Refuse(ep.Unavailable, "%v", err)
		} else if time.Now().After(until) {
			break
		}
	}
	return ep.Leased{}, nil
}

// assign leases a delivered item to the step's worker. The answer is empty if the item is finished or leased to another worker.
func (j *journal) assign(ctx context.Context, pool string, m *store.Delivery, step ep.Settle) (ep.Leased, error) {
	item, asked := j.item(pool, m, step.Lease.Worker)
	if item == nil {
		return ep.Leased{}, nil
	}
	step.Caller, step.ID, step.Lease = item.Caller, item.ID, asked
	answer, err := j.settle(ctx, step)
	switch l := answer.Lease; {
	case err != nil || l == nil:
		j.later(m.Reply, bounce)
		return ep.Leased{}, err
	case l.Settled != nil:
		j.acknowledge(m.Reply)
	case l.Worker != asked.Worker || l.Attempt != asked.Attempt || answer.Retiring:
		j.later(m.Reply, max(time.Until(time.UnixMilli(l.LeaseDeadline)), bounce))
	default:
		tuple := ep.LeaseTuple{Pool: pool, Caller: item.Caller, ID: item.ID, Attempt: l.Attempt, FencingToken: l.FencingToken}
		if j.admitItem(m, item, tuple, asked.Worker) {
			leased := j.leased(tuple, l)
			leased.Item = item
			return leased, nil
		}
	}
	return ep.Leased{}, nil
}

// leased schedules the item's redelivery for the end of its lease.
func (j *journal) leased(tuple ep.LeaseTuple, l *ep.Lease) ep.Leased {
	deadline := time.UnixMilli(l.LeaseDeadline)
	j.later(j.pool(tuple.Pool).AckSubject(l.Delivery.Stream, l.Delivery.Consumer), time.Until(deadline))
	j.activity.until(deadline)
	return ep.Leased{Lease: tuple, LeaseDeadline: l.LeaseDeadline}
}

// settleLease sends a step for a leased item to the commit service, and acknowledges the item if it is finished after that step.
func (j *journal) settleLease(ctx context.Context, tuple ep.LeaseTuple, step ep.Settle) (*ep.Lease, error) {
	if tuple.Pool == "" {
		return nil, ep.Refuse(ep.BadRequest, "the lease names no pool")
	}
	step.Pool, step.Caller, step.ID = tuple.Pool, tuple.Caller, tuple.ID
	step.Lease.Attempt, step.Lease.FencingToken = tuple.Attempt, tuple.FencingToken
	answer, err := j.settle(ctx, step)
	l := answer.Lease
	switch {
	case err != nil:
		return nil, err
	case l == nil || answer.Retiring && l.Settled == nil:
		return nil, ep.Refuse(ep.Expired, "the target of item %s is retired", tuple.ID)
	case l.Settled != nil && l.Delivery.Stream != 0:
		j.acknowledge(j.pool(tuple.Pool).AckSubject(l.Delivery.Stream, l.Delivery.Consumer))
	}
	return l, nil
}

func (j *journal) renew(ctx context.Context, tuple ep.LeaseTuple, step ep.Settle) (any, error) {
	step.Step = ep.StepRenew
	l, err := j.settleLease(ctx, tuple, step)
	if err != nil {
		return nil, err
	} else if l.Settled != nil {
		return nil, tooLate(l.Settled)
	}
	return j.leased(tuple, l), nil
}

// commit serves the reserved command "commit". Only the worker that finished the item gets its stored outcome.
func (j *journal) commit(ctx context.Context, in *rail.Request) (any, error) {
	var args ep.CommitArgs
	if err := closedArgs(in, &args); err != nil {
		return nil, err
	} else if size, room := int64(len(in.Args)), j.conn.nc.MaxPayload()-ep.FactRoom; size > room {
		return nil, ep.Refuse(ep.ResourceExhausted, "the commit has %d bytes; the limit for a fact is %d", size, room)
	}
	worker := in.Address.Caller
	l, err := j.settleLease(ctx, args.Lease, ep.Settle{Step: ep.StepCommit, Data: args.Data, Error: args.Error, Lease: ep.Lease{Worker: worker}})
	switch {
	case err != nil:
		return nil, err
	case l.Settled == nil:
		return nil, ep.Errorf(ep.Internal, ep.Unknown, "the commit service has not settled item %s", args.Lease.ID)
	case l.Settled.Disposition != ep.WorkCommitted || l.Worker != worker || l.FencingToken != args.Lease.FencingToken:
		return nil, tooLate(l.Settled)
	}
	return l.Settled, nil
}

func tooLate(end *ep.Settlement) error {
	if end.Disposition == ep.WorkCommitted {
		return ep.Refuse(ep.Conflict, "item %s is already committed", end.ID)
	}
	return ep.Refuse(ep.Expired, "item %s is %s", end.ID, end.Disposition)
}
