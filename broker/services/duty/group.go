package duty

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Group is a set of goroutines and connections that end together: those of all the services, or those that work for one endpoint.
type Group struct {
	*Env
	ctx     context.Context
	cancel  context.CancelCauseFunc
	running sync.WaitGroup
}

// NewGroup returns a group that ends with ctx or with [Group.Stop].
func NewGroup(ctx context.Context, env *Env) *Group {
	g := &Group{Env: env}
	g.ctx, g.cancel = context.WithCancelCause(ctx)
	return g
}

// Context ends with the group. Its cause is the failure, if there was one.
func (g *Group) Context() context.Context { return g.ctx }

// Stop ends the group, and returns when its goroutines have ended and its connections are closed.
func (g *Group) Stop() {
	g.cancel(nil)
	g.running.Wait()
}

// Fail ends the group with err as its cause.
func (g *Group) Fail(err error) { g.cancel(err) }

// Dial opens a connection that lasts as long as the group. If the broker closes it permanently, the group fails.
func (g *Group) Dial(ctx context.Context, profile, account string, params Params) (*nats.Conn, error) {
	nc, err := g.Connect(ctx, Login{profile, account, params})
	if err != nil {
		return nil, fmt.Errorf("login as %s: %w", profile, err)
	}
	closed := nc.StatusChanged(nats.CLOSED)
	g.running.Go(func() {
		defer nc.Close()
		select {
		case <-g.ctx.Done():
		case <-closed:
			g.Fail(fmt.Errorf("the connection of %s is closed: %v", profile, nc.LastError()))
		}
	})
	return nc, nil
}

// Go runs loop until the group ends. If loop fails, Go logs the error and restarts it, with a backoff of up to 5 s.
func (g *Group) Go(service string, loop func(ctx context.Context) error) {
	const firstPause, lastPause = 100 * time.Millisecond, 5 * time.Second
	g.running.Go(func() {
		for pause, logged := retry.NewBackoff(firstPause, lastPause), ""; ; {
			began, err := time.Now(), loop(g.ctx)
			if err == nil || g.ctx.Err() != nil {
				return
			}
			if time.Since(began) > lastPause {
				pause.Reset()
				logged = ""
			}
			if g.Count(service, "failed"); err.Error() != logged && !errors.Is(err, nats.ErrConnectionClosed) {
				logged = err.Error()
				g.Log.Error("failed", "service", service, "error", logged)
			}
			if pause.Sleep(g.ctx) != nil {
				return
			}
		}
	})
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
