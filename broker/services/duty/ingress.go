package duty

import (
	"context"
	"errors"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Current refuses an incarnation that a takeover or a retirement has superseded. It returns the lifecycle that the instance runs as.
func Current(ctx context.Context, records store.Store, endpoint string, self ep.Incarnation) (ep.Caller, error) {
	spec, m, err := Instance(ctx, records, endpoint, self.Instance)
	if err == nil && m.Epoch != self.Epoch {
		err = ep.Refuse(ep.Expired, "%s is superseded: the epoch is %d", self, m.Epoch)
	}
	return ep.Caller{ID: spec.Principal, UID: m.UID}, err
}

// Ingress creates or checks a durable of requests from instances, and calls apply for each request in stream order until the group ends. If
// apply returns an [*ep.Error], the request is terminated. After any other error it is redelivered.
func (g *Group) Ingress(ctx context.Context, service string, d *store.Durable, apply func(context.Context, *store.Delivery) error) error {
	if err := d.Ensure(ctx); err != nil {
		return err
	}
	handle := func(ctx context.Context, batch []*store.Delivery) (failures error) {
		for _, m := range batch {
			answer, result, err := store.Ack, "ok", apply(ctx, m)
			if refusal, ok := errors.AsType[*ep.Error](err); ok {
				answer, result = store.Term, string(refusal.Code)
				g.Log.Info("refused", "service", service, "subject", ep.Cut(m.Subject, 400), "error", refusal.Error())
			} else if err != nil { // for example a damaged record, which must not block the other requests
				failures = err
				continue
			}
			if err := m.Answer(ctx, answer); err != nil {
				return err
			}
			g.Count(service, result)
		}
		return failures
	}
	g.Go(service, func(ctx context.Context) error { return d.Consume(ctx, store.MaxBatch, handle) })
	return nil
}
