package drain

import (
	"context"
	"errors"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// settle advances one entry as far as the drain requires. The next scan verifies the result.
func (o *operation) settle(ctx context.Context, m *mediator, r admission.Row) error {
	d, err := m.Settle(ctx, &r, o.why)
	if err == nil && d != nil { // the writer accepted it first, and may have crashed before enqueueing it
		if err = o.reconcile(ctx, m, r.Work, d); err == nil {
			err = m.Advance(ctx, &r, ep.Accepted)
		}
	}
	switch {
	case err != nil || r.State != ep.Accepted || !o.unsettled(r):
		return err
	case r.Decision == ep.BySelf:
		_, err = m.Finish(ctx, &r, o.apply(r.Work.Endpoint))
		return err
	}
	return o.cancel(ctx, m, r)
}

// apply returns an [admission.Apply] that writes with a login restricted to the one key.
func (o *operation) apply(endpoint string) admission.Apply {
	return func(ctx context.Context, key string, value []byte, base uint64) (uint64, error) {
		class, err := admission.CommitClass(endpoint, key)
		if err != nil {
			return 0, err
		}
		nc, err := o.dial(ctx, "drain-applier", applier, map[string]any{"commit": class})
		if err != nil {
			return 0, err
		}
		defer nc.Close()
		return store.Bucket(nc, o.Space.Bucket("records")).Update(ctx, key, value, base)
	}
}

// create stores a message with a login restricted to the one subject. If the subject already has a message, it does nothing.
func (o *operation) create(ctx context.Context, profile, role string, params map[string]any, stream, subject string, data []byte) error {
	nc, err := o.dial(ctx, profile, role, params)
	if err != nil {
		return err
	}
	defer nc.Close()
	if _, err = store.Stream(nc, o.Space.Stream(stream)).Update(ctx, subject, data, 0); errors.Is(err, store.ErrLost) {
		return nil
	}
	return err
}

// callerParams returns a caller as parameters of the repair profiles, plus one more parameter.
func callerParams(c ep.Caller, name, value string) map[string]any {
	return map[string]any{"cOwner": c.Principal().Owner, "cActor": c.Principal().Actor, "cUid": c.UID, name: value}
}

// reconcile enqueues accepted work that is missing from its pool, unless the work has ended or expired.
func (o *operation) reconcile(ctx context.Context, m *mediator, w ep.Work, d *ep.Decision) error {
	for d.Pool() != "" && o.Now().UnixMilli() < d.WorkExpiry {
		item, err := admission.MissingItem(ctx, m.probe, w, d)
		if err != nil || item == nil {
			return err
		}
		params := callerParams(w.Caller, "id", w.ID)
		params["endpoint"], params["pool"] = w.Endpoint, d.Pool()
		if err := o.create(ctx, "drain-reconciler", reconciler, params, "EPW", w.Item(d.Pool()), item); err != nil {
			return err
		}
	}
	return nil
}

// cancel ends accepted work that has the route "effects", unless the work has already ended.
func (o *operation) cancel(ctx context.Context, m *mediator, r admission.Row) error {
	d, err := m.Acceptance(ctx, r) // also verifies that the work has the entry's target
	if err != nil {
		return err
	}
	end, err := m.End(ctx, d)
	if err == nil && end == admission.NotEnded {
		if err = o.publishCancelled(ctx, r.Work, d); err == nil {
			end, err = m.End(ctx, d)
		}
	}
	if err != nil || end == admission.NotEnded {
		return err
	}
	return m.Advance(ctx, &r, ep.Terminal)
}

func (o *operation) publishCancelled(ctx context.Context, w ep.Work, d *ep.Decision) error {
	now, completion := o.Now().UnixMilli(), map[string]any{"eff": callerParams(w.Caller, "id", w.ID)}
	var fact any = ep.Effect{V: 1, ID: d.ID, Fingerprint: d.Fingerprint, Caller: d.Caller, SourceSeq: d.SourceSeq, TS: now,
		Outcome: "cancelled", Cancelled: o.retires}
	if goal := d.Request.GoalID; goal != "" {
		by, err := ep.MarshalCanonical(map[string]any{"cancelledBy": o.retires})
		if err != nil {
			return err
		}
		completion = map[string]any{"result": callerParams(w.Caller, "goalId", goal)}
		fact = ep.Result{V: 1, GoalID: goal, Fingerprint: d.Fingerprint, State: ep.GoalCancelled, OutcomeDigest: ep.Digest(by), Data: by, TS: now}
	}
	data, err := ep.MarshalCanonical(fact)
	if err != nil {
		return err
	}
	return o.create(ctx, "drain-canceller", canceller, map[string]any{"endpoint": w.Endpoint, "completion": completion}, "EPF",
		admission.Completion(o.Space, w.Endpoint, d), data)
}
