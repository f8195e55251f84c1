package callout

import (
	"cmp"
	"context"
	"errors"
	"runtime"
	"runtime/debug"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"
)

// exchange holds the state of one request until it is answered.
type exchange struct {
	reply    string
	received time.Time
	request  *jwt.AuthorizationRequest // nil until the request is decoded
}

// receive never blocks, so that requests do not pile up unnoticed in the connection's buffer.
func (s *Service) receive(msg *nats.Msg) {
	x := exchange{reply: msg.Reply, received: time.Now()}
	if !s.places.TryAcquire(1) {
		s.answer(x, Grant{}, refuse(ReasonOverloaded, "the queue of %d requests is full", s.config.Queue))
		return
	}
	go s.serve(x, msg)
}

// serve answers exactly once: with the handler's decision, or with a refusal at the deadline.
func (s *Service) serve(x exchange, msg *nats.Msg) {
	finish := func(grant Grant, refusal *Refusal) {
		s.answer(x, grant, refusal)
		s.places.Release(1)
	}
	wait := time.Duration(s.budget.Load())
	if !s.takeWorker(x.received.Add(wait)) {
		finish(Grant{}, refuse(ReasonOverloaded, "no worker became free within %s", wait))
		return
	}
	defer func() { <-s.workers }()
	claims, refusal := s.codec.open(msg)
	if refusal == nil {
		x.request, refusal = &claims.AuthorizationRequest, checkClock(claims, x.received)
	}
	if refusal != nil {
		finish(Grant{}, refusal)
		return
	}
	budget := min(s.config.Timeout, serverBudget(claims))
	s.budget.Store(int64(budget))
	ctx, cancel := context.WithDeadline(context.Background(), x.received.Add(budget))
	defer cancel()
	stop := context.AfterFunc(ctx, func() {
		s.overdue.Add(1)
		finish(Grant{}, refuse(ReasonTimeout, "no decision within %s", budget))
	})
	if grant, refusal := s.decide(ctx, x.request); ctx.Err() == nil && stop() {
		finish(grant, refusal)
	} else {
		s.overdue.Add(-1)
	}
}

// takeWorker reports whether it has got a worker before the deadline. A request that gets none is refused without being decrypted.
func (s *Service) takeWorker(deadline time.Time) bool {
	left := time.Until(deadline)
	if left <= 0 {
		return false
	}
	select {
	case s.workers <- struct{}{}:
		return true
	case <-time.After(left):
		return false
	}
}

// decide calls the handler and turns each of its failures into a refusal.
func (s *Service) decide(ctx context.Context, request *jwt.AuthorizationRequest) (grant Grant, refusal *Refusal) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case runtime.Error:
			refusal = refuse(ReasonInternal, "panic: %v\n%s", cause, debug.Stack())
		default: // the panic value may contain a token, so only its type is logged
			refusal = refuse(ReasonInternal, "panic with a %T\n%s", cause, debug.Stack())
		}
	}()
	grant, err := s.config.Handler(ctx, request)
	switch {
	case err == nil && grant.JWT != "":
		return grant, nil
	case err == nil:
		return grant, refuse(ReasonInternal, "the handler returned neither a JWT nor an error")
	case errors.As(err, &refusal):
		return grant, &Refusal{Reason: cmp.Or(refusal.Reason, ReasonInternal), Err: refusal.Err}
	}
	return grant, &Refusal{Reason: ReasonInternal, Err: err}
}

func (s *Service) answer(x exchange, grant Grant, refusal *Refusal) {
	if refusal == nil {
		if err := s.publish(x, jwt.AuthorizationResponse{Jwt: grant.JWT}); err != nil {
			refusal = &Refusal{Reason: ReasonNotSent, Err: err}
		}
	}
	if refusal != nil && isServerInbox(x.reply) {
		_ = s.publish(x, jwt.AuthorizationResponse{Error: refusal.Reason}) // if this fails, the server times out and refuses the login anyway
	}
	if s.config.Observe != nil {
		s.config.Observe(Outcome{Request: x.request, Refusal: refusal, Attrs: grant.Attrs, Took: time.Since(x.received)})
	}
}

func (s *Service) publish(x exchange, response jwt.AuthorizationResponse) error {
	if x.request == nil {
		return s.conn.Publish(x.reply, nil) // the server treats an empty answer as a refusal
	}
	data, err := s.codec.seal(x.request, response)
	if err != nil {
		return err
	}
	return s.conn.Publish(x.reply, data)
}
