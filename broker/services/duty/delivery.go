package duty

import (
	"context"
	"errors"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/internal/fair"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Limits on concurrent calls to the endpoint "delivery". A read that is waiting counts as a call, and every agent may have a few.
const maxCalls, maxCallsOfOne = 16_384, 128

// Delivery is the endpoint "delivery", which agents call to reach the services. Each service adds its commands while it starts.
type Delivery struct {
	Conn     *nats.Conn // profile delivery, in the space's account
	handlers map[string]rail.Handler
	server   *rail.Server

	// GapOf reads a lifecycle's gap. The service that records gaps sets it, because no other may read their bucket.
	GapOf func(context.Context, ep.Caller) (Gap, error)

	// Settle is the command settle, for an endpoint that the services serve themselves. The commit service sets it.
	Settle func(ctx context.Context, from ep.Caller, step ep.Settle) (ep.Settled, error)

	// Shares has what each sender costs the services.
	Shares Shares

	// Serving ends when the services begin to stop. Calls that are only waiting then return, so that their callers move to the next copy.
	Serving context.Context
	stop    context.CancelFunc
}

// OpenDelivery opens the endpoint's connection in group g. The endpoint receives no calls before [Delivery.Listen].
func OpenDelivery(ctx context.Context, g *Group) (*Delivery, error) {
	nc, err := g.Dial(ctx, "delivery", InSpace, nil)
	d := &Delivery{Conn: nc, handlers: map[string]rail.Handler{}, server: &rail.Server{Conn: nc, Space: g.Space, Endpoint: ep.Delivery,
		Self: ep.Incarnation{Instance: g.Self.UID, Epoch: g.Epoch}, MaxInFlight: maxCalls, MaxPerCaller: maxCallsOfOne}}
	d.Shares = fair.New(boundOf(g.Env))
	d.GapOf = func(context.Context, ep.Caller) (Gap, error) { return Gap{}, nil }
	d.Settle = func(context.Context, ep.Caller, ep.Settle) (ep.Settled, error) {
		return ep.Settled{}, ep.Refuse(ep.Unavailable, "the commit service does not run")
	}
	d.Serving, d.stop = context.WithCancel(g.ctx)
	d.server.Observe = func(a ep.Address, failure *ep.Error, _ time.Duration) {
		if failure == nil {
			g.Count(a.Command, "ok")
		} else if g.Count(a.Command, string(failure.Code)); failure.Code == ep.Internal {
			g.Log.Error("failed", "service", a.Command, "caller", a.Caller.ID, "error", failure.Message)
		}
	}
	d.Handle(ep.Describe, g.Describe(ep.Delivery, ep.DeliveryContract))
	return d, err
}

// Handle sets the handler of one of the commands in [ep.DeliveryContract].
func (d *Delivery) Handle(command string, h rail.Handler) { d.handlers[command] = h }

// Listen returns when the broker has the subscriptions. The handlers' contexts are derived from ctx.
func (d *Delivery) Listen(ctx context.Context) error {
	for name, h := range d.handlers {
		if err := d.server.Listen(ctx, ep.DeliveryContract().Commands[name], h, ep.All, ep.Inst); err != nil {
			return err
		}
	}
	return d.Conn.Flush()
}

// Drain is [rail.Server.Drain].
func (d *Delivery) Drain(ctx context.Context) {
	d.stop()
	d.server.Drain(ctx)
}

// Describe returns the handler of the command describe for an endpoint that the services serve.
func (e *Env) Describe(endpoint string, contract func() *ep.Contract) rail.Handler {
	return func(context.Context, *rail.Request) (any, error) {
		c := contract()
		return ep.Descriptor{Endpoint: endpoint, Owner: e.Self.Principal().Owner, ClusterDigests: c.Digests, Protocol: ep.Protocol{V: 2},
			Public: true, Commands: c.Names()}.Answer(c), nil
	}
}

// Refusal converts a store error into the code unavailable, and passes refusals through. Use it only for calls that are safe to repeat.
func Refusal(err error) error {
	if _, refused := errors.AsType[*ep.Error](err); err == nil || refused {
		return err
	}
	return ep.Errorf(ep.Unavailable, ep.Unknown, "%v", err)
}
