package cotal

import (
	"context"
	"encoding/json"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/cotal/session"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Offer is a session that the caller may open, once.
type Offer struct {
	Grant   session.Grant // the handler returns this as its result, or as a part of it
	service *Service
}

// OfferSession signs a session grant for the caller's current process, and for the request's target if it has one. The handler should
// return the grant, and call [Offer.Accept] in a goroutine.
func (r *Request) OfferSession(ctx context.Context, limits session.Limits) (*Offer, error) {
	s := r.service
	terms := session.Terms{Limits: limits, Space: s.conn.space, Endpoint: s.Endpoint, Serving: s.Self, Target: r.Target}
	if _, err := s.conn.readOne(ctx, ep.OfMapping, r.Caller.ID, &terms.Holder); err != nil {
		return nil, err
	} else if refusal := terms.Holder.Current(r.Caller.Target()); refusal != nil {
		return nil, ep.AsReceived(refusal)
	}
	key, err := nkeys.FromSeed([]byte(s.user().Seed))
	if err != nil {
		return nil, err
	}
	grant, err := terms.Sign(key, time.Now())
	if err != nil {
		return nil, err
	}
	return &Offer{grant, s}, nil
}

// Accept returns the serving side once the caller has opened the session. It waits at most 30 s. Do not pass the handler's context, which
// ends when the handler returns.
func (o *Offer) Accept(ctx context.Context) (*session.Session, error) {
	return party{o.service.conn, o.Grant, new(o.service.user())}.open(ctx)
}

// OpenSession redeems a grant, and returns once the serving side has connected. A grant works once, even if that fails; reuse gets conflict.
func (c *Conn) OpenSession(ctx context.Context, grant session.Grant) (*session.Session, error) {
	return party{c, grant, nil}.open(ctx)
}

// Session calls a command whose answer is a session grant, and opens the session.
func (e *Endpoint) Session(ctx context.Context, command string, args any, opts ...CallOption) (*session.Session, error) {
	var answer json.RawMessage
	if err := e.Call(ctx, command, args, &answer, opts...); err != nil {
		return nil, err
	}
	var grant session.Grant
	err := ep.Unmarshal(answer, &grant)
	if err == nil {
		_, err = grant.Claims()
	}
	if err != nil {
		return nil, ep.AsReceived(ep.Errorf(ep.ContractInvalid, ep.Executed, "%s has run, but offers no session: %v", command, err))
	}
	return e.conn.root().OpenSession(ctx, grant)
}

// party is the [session.Authority] of one side.
type party struct {
	conn    *Conn
	grant   session.Grant
	serving *creds.User // nil for the caller
}

type sessionName struct {
	ID string `json:"sessionId"`
}

func (p party) open(ctx context.Context) (*session.Session, error) {
	return session.Side{Grant: p.grant, Serving: p.serving != nil, Authority: p, Life: p.conn.life, Running: &p.conn.sessions}.Open(ctx)
}

func (p party) Redeem(ctx context.Context, id string) (b exchange.Bearer, err error) {
	if p.serving == nil {
		err = p.conn.askPlane(ctx, "/v1/session/open", p.grant, &b)
	} else {
		err = p.conn.exchange().Call(ctx, exchange.Prover{User: *p.serving, Now: time.Now}, "/v1/session/accept", sessionName{id}, &b)
	}
	return b, err
}

func (p party) Dial(b exchange.Bearer) (*nats.Conn, error) { return p.conn.dialBearer(b) }

func (p party) Close(ctx context.Context, b exchange.Bearer, id string) error {
	return p.conn.exchange().Call(ctx, b, "/v1/session/close", sessionName{id}, nil)
}

func (p party) Reason(ctx context.Context, b exchange.Bearer, id string) (string, error) {
	var answer struct{ Reason string }
	err := p.conn.exchange().Call(ctx, b, "/v1/session/reason", sessionName{id}, &answer)
	return answer.Reason, err
}
