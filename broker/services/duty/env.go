// Package duty is what the trusted services of a space share: logins and goroutines (env.go), the server of the endpoint delivery
// (delivery.go), and the registry of endpoints (registry.go).
package duty

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// The accounts of the topology split. In the topology single both are the one account.
const (
	InSpace     = "space"
	InAuthority = "authority"
)

// Params are parameters of a profile: strings, booleans, and lists and maps of them.
type Params = map[string]any

// Login names the credential of one connection.
type Login struct {
	Profile, Account string
	Params           Params
}

// Connect opens a connection that reconnects by itself. It adds the identity parameters that the profile has: owner, actor, uid and
// credential. For delivery, supervisor and read-mediator it also adds instance and epoch.
type Connect func(ctx context.Context, l Login) (*nats.Conn, error)

// Env has the dependencies of the services in one working copy.
type Env struct {
	Space    ep.Space
	Self     ep.Caller // the lifecycle of the services; its UID is also the instance id of delivery and manager
	Epoch    uint64
	Connect  Connect
	Redeemed func(exchange.Bearer) (*nats.Conn, error) // connects with a bearer that is not renewed, such as a session's
	Plane    Plane
	Log      *slog.Logger
	Now      func() time.Time
	Count    func(service, result string) // counts one piece of work; neither label may come from a client
	Registry *Registry

	// Registered returns a channel that is closed after the next registration. It is set only if the plane runs in the same process. If it
	// is nil, the registry is polled.
	Registered func() <-chan struct{}
}

// Group is a set of goroutines and connections that end together: the services of a copy, or those of one endpoint.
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

// Dial opens a connection that lasts as long as the group. If the broker closes it for good, the group fails.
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
			g.Fail(fmt.Errorf("the connection of %s has ended: %v", profile, nc.LastError()))
		}
	})
	return nc, nil
}

// Go runs loop until the group ends. If loop fails, Go logs the error and restarts it, with a backoff of up to 5 s.
func (g *Group) Go(service string, loop func(ctx context.Context) error) {
	const firstPause, lastPause = 100 * time.Millisecond, 5 * time.Second
	g.running.Go(func() {
		for pause, logged := firstPause, ""; ; pause = min(2*pause, lastPause) {
			began, err := time.Now(), loop(g.ctx)
			if err == nil || g.ctx.Err() != nil {
				return
			}
			if time.Since(began) > lastPause {
				pause, logged = firstPause, ""
			}
			if g.Count(service, "failed"); err.Error() != logged && !errors.Is(err, nats.ErrConnectionClosed) {
				logged = err.Error()
				g.Log.Error("failed", "service", service, "error", logged)
			}
			if store.Sleep(g.ctx, pause) != nil {
				return
			}
		}
	})
}
