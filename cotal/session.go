package cotal

import (
	"context"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/cotal/session"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Offer is a session that the caller may open, once.
type Offer struct {
	Grant   session.Grant // the answer of the handler, or a part of it
	service *Service
}

// OfferSession signs a grant for the caller's current process, and for the request's target if it has one. The handler
// answers with the grant, and calls [Offer.Accept] in a goroutine.
func (r *Request) OfferSession(ctx context.Context, limits session.Limits) (*Offer, error) {
	s := r.service
	terms := session.Terms{Limits: limits, Space: s.conn.space, Endpoint: s.Endpoint, Serving: s.Self, Target: r.Target}
	if _, err := s.conn.readOne(ctx, ep.OfMapping, r.Caller.ID, &terms.Holder); err != nil {
		return nil, err
	} else if refusal := terms.Holder.Current(r.Caller.Target()); refusal != nil {
		return nil, refusal
	}
	key, err := nkeys.FromSeed([]byte(s.user.Seed))
	if err != nil {
		return nil, err
	}
	grant, err := terms.Sign(key, time.Now())
	if err != nil {
		return nil, err
	}
	return &Offer{grant, s}, nil
}

// Accept returns the serving side once the caller has opened the session. It waits for 30 s at most. The handler's context
// ends with its answer, so ctx must be another.
func (o *Offer) Accept(ctx context.Context) (*session.Session, error) {
	c := o.service.conn
	return c.meet(ctx, o.Grant, true, func(ctx context.Context, name session.Name) (b exchange.Bearer, err error) {
		err = c.exchange().Call(ctx, exchange.Prover{User: o.service.user, Now: time.Now}, session.AcceptRoute, name, &b)
		return b, err
	})
}

// OpenSession uses a grant up, and returns when the serving side is there. A second use is a conflict, even after a failure.
func (c *Conn) OpenSession(ctx context.Context, grant session.Grant) (*session.Session, error) {
	return c.meet(ctx, grant, false, func(ctx context.Context, _ session.Name) (b exchange.Bearer, err error) {
		err = c.askPlane(ctx, session.OpenRoute, grant, &b)
		return b, err
	})
}

// Session calls a command whose answer is a session grant, and opens the session.
func (e *Endpoint) Session(ctx context.Context, command string, args any, opts ...CallOption) (*session.Session, error) {
	var grant session.Grant
	if err := e.Call(ctx, command, args, &grant, opts...); err != nil {
		return nil, err
	}
	return e.conn.OpenSession(ctx, grant)
}

func (c *Conn) meet(ctx context.Context, grant session.Grant, serving bool,
	redeem func(context.Context, session.Name) (exchange.Bearer, error)) (*session.Session, error) {
	return session.Side{Grant: grant, Serving: serving, Plane: c.exchange(), Redeem: redeem, Dial: c.dialBearer,
		Life: c.life, Running: &c.sessions}.Open(ctx)
}
