package commit

import (
	"context"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// editLease changes the lease of a work item. If that ends the work, it also publishes the outcome as a fact. A retirement ends work by
// writing the same record, and an ended lease never changes (§13.9). An item past its workExpiry ends as expired, without a call of change.
func (e *endpoint) editLease(ctx context.Context, d *ep.Decision, change func(l *ep.Lease, now int64) error) (ep.Settled, error) {
	key := e.work(d).LeaseKey(d.Pool())
	l, err := edit(ctx, e.records, key, func(l *ep.Lease) error {
		switch now := e.now(); {
		case l.V != 0 && l.SourceSeq != d.SourceSeq:
			return damaged(key, "it belongs to another acceptance")
		case l.Settled != nil:
			return nil
		case now >= d.WorkExpiry:
			l.V, l.SourceSeq, l.Settled = 1, d.SourceSeq, settlement(d, ep.WorkExpired, now)
			return nil
		default:
			return change(l, now)
		}
	})
	if err != nil || l.Settled == nil {
		return ep.Settled{Lease: l}, err
	}
	fact, err := create(ctx, e.facts, e.work(d).Fact("wrk."+d.Pool()), *l.Settled)
	if err != nil {
		return ep.Settled{}, err
	} else if fact.Fingerprint != d.Fingerprint || fact.Disposition != l.Settled.Disposition {
		return ep.Settled{}, damaged(key, "it differs from its fact")
	}
	return e.follow(ctx, d, ep.Settled{Lease: l})
}

func settlement(d *ep.Decision, disposition string, now int64) *ep.Settlement {
	return &ep.Settlement{V: 1, ID: d.ID, Fingerprint: d.Fingerprint, Caller: d.Caller, SourceSeq: d.SourceSeq, Disposition: disposition, TS: now}
}

// workerEpoch returns the epoch of the request's worker, or 0 if its lifecycle is not current.
func (e *endpoint) workerEpoch(ctx context.Context, r *request) (uint64, error) {
	worker := r.Lease.Worker
	if !worker.Valid() || r.Lease.Attempt == 0 || r.Lease.Attempt > ep.MaxInteger {
		return 0, ep.Refuse(ep.BadRequest, "a lease must name its worker and its attempt")
	}
	m, err := duty.Mapping(ctx, e.records, worker.ID)
	if err != nil || m.Current(worker.Target()) != nil {
		return 0, err
	}
	return m.Epoch, nil
}

func leaseDeadline(r *request, now int64) int64 {
	return min(now+int64(min(r.ForMs, ep.MaxLeaseMs)), r.d.WorkExpiry)
}

// lease assigns an item to the first worker that asks for it in a given delivery attempt. The answer tells the pool's owner which worker has it.
func (e *endpoint) lease(ctx context.Context, r *request) (ep.Settled, error) {
	asked := r.Lease
	epoch, err := e.workerEpoch(ctx, r)
	if err != nil {
		return ep.Settled{}, err
	} else if epoch == 0 {
		return ep.Settled{}, ep.Refuse(ep.Expired, "lifecycle %s of %s is not the current one", asked.Worker.UID, asked.Worker.ID)
	}
	retiring, err := e.retiring(ctx, r.d)
	if err != nil {
		return ep.Settled{}, err
	}
	answer, err := e.editLease(ctx, r.d, func(l *ep.Lease, now int64) error {
		// All items are redelivered to a pool owner that restarts. It may take over a running lease only if it held that lease before.
		free := now >= l.LeaseDeadline || l.Worker == r.from && asked.Worker == r.from
		if free && !retiring && asked.Attempt > l.Attempt {
			*l = ep.Lease{V: 1, SourceSeq: r.d.SourceSeq, Attempt: asked.Attempt, Worker: asked.Worker, WorkerEpoch: epoch,
				FencingToken: l.FencingToken + 1, LeaseDeadline: leaseDeadline(r, now), Delivery: asked.Delivery}
		}
		return nil
	})
	answer.Retiring = retiring
	return answer, err
}

// editHeld is editLease, but refuses unless the request's worker has the current lease.
func (e *endpoint) editHeld(ctx context.Context, r *request, change func(l *ep.Lease, now int64)) (ep.Settled, error) {
	epoch, err := e.workerEpoch(ctx, r)
	if err != nil {
		return ep.Settled{}, err
	}
	return e.editLease(ctx, r.d, func(l *ep.Lease, now int64) error {
		switch asked := r.Lease; {
		case l.Attempt != asked.Attempt || l.FencingToken != asked.FencingToken:
			return ep.Refuse(ep.Conflict, "the item has another lease")
		case l.Worker != asked.Worker:
			return ep.Refuse(ep.PermissionDenied, "the lease is bound to another worker")
		case l.WorkerEpoch != epoch:
			return ep.Refuse(ep.Expired, "the worker has been superseded")
		case now >= l.LeaseDeadline:
			return ep.Refuse(ep.Expired, "the lease has expired")
		}
		change(l, now)
		return nil
	})
}

// renew moves the deadline of a lease. A duration of 0 releases the item.
func (e *endpoint) renew(ctx context.Context, r *request) (ep.Settled, error) {
	retiring, err := e.retiring(ctx, r.d)
	if err != nil {
		return ep.Settled{}, err
	}
	answer, err := e.editHeld(ctx, r, func(l *ep.Lease, now int64) {
		if !retiring {
			l.LeaseDeadline = leaseDeadline(r, now)
		}
	})
	answer.Retiring = retiring
	return answer, err
}

func (e *endpoint) commit(ctx context.Context, r *request) (answer ep.Settled, err error) {
	data, err := e.outcome(r)
	if err != nil {
		return answer, err
	}
	if answer.Retiring, err = e.leftToRetirement(ctx, r); err != nil || answer.Retiring {
		return answer, err
	}
	return e.editHeld(ctx, r, func(l *ep.Lease, now int64) {
		l.Settled = settlement(r.d, ep.WorkCommitted, now)
		l.Settled.Data, l.Settled.Error = data, r.Error
	})
}
