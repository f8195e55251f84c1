// Package aepd implements cotalctl aep serve. It watches a logins file, holds the connections to the broker, and serves the bindings, the
// hook receiver and the page on one listener. Start in aepd.go; mount.go has the routes.
package aepd

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/aep/calls"
	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/endpoint"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/hooks"
	"github.com/cotalctl/cotalctl/broker/aep/inbox"
	aeplogin "github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/broker/aep/socket"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/live"
	"github.com/cotalctl/cotalctl/internal/login/rows"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// Contract is the embedded contract of the spaces that an instance serves.
const Contract = "aep-0.1"

// WatchInterval is how often the logins file is polled. A change takes effect within two intervals.
const WatchInterval = 200 * time.Millisecond

// Config describes an instance. A zero field selects the default.
type Config struct {
	Load    func() (*login.Rules, error) // reads the logins file, at the start and at each reload
	Signers Signers
	Server  string        // URLs of the broker
	Options []nats.Option // added to every broker connection

	Listen      string      // HOST:PORT; default 127.0.0.1:0
	TLS         *tls.Config // the listener's TLS settings; optional
	Connections int         // maximum open HTTP connections; further clients wait; default 20,000
	Anonymous   string      // the login for local requests without a token; optional
	Replay      int         // events replayed per session; default 10,000

	HTTPLimits   endpoint.Limits
	SocketLimits socket.Limits
	Hooks        hooks.Policy

	Dangerous []string     // more names that mark a request as dangerous; optional
	Calls     calls.Config // webhooks to notify when a request waits; optional

	Reload <-chan os.Signal // reloads the logins file at once
	Log    *slog.Logger     // nil turns logging off
	Buffer *daemon.LogBuffer
}

// Instance is one running endpoint.
type Instance struct {
	URL    string
	Space  aep.Space
	Logins *aeplogin.Logins
	Log    *eventlog.Log
	Relay  *nats.Conn // the instance's own connection to the account that stores the events

	// Set by mount.
	Router  *control.Router
	Sockets *socket.Handler
	Book    *rules.Book
	Inbox   *inbox.Inbox

	config   Config
	log      *slog.Logger
	metrics  *metrics
	rules    *live.Rules
	rows     *rows.Reader
	makers   makers
	trial    daemon.Trial
	ledger   *nats.Conn
	stopping context.Context // cancelled first by Stop, to end streams, sockets and waiting hooks
	stop     context.CancelFunc
	closers  []func()
	stopped  sync.Once
}

// Start starts an instance, which serves until Stop. If the broker is unreachable, Start retries until ctx ends.
func Start(ctx context.Context, c Config) (*Instance, error) {
	c.Listen, c.Connections, c.Replay = cmp.Or(c.Listen, "127.0.0.1:0"), cmp.Or(c.Connections, 20_000), cmp.Or(c.Replay, 10_000)
	i := &Instance{config: c, log: daemon.Throttled(c.Log)}
	i.stopping, i.stop = context.WithCancel(context.Background())
	if err := i.start(ctx); err != nil {
		i.Stop()
		return nil, err
	}
	return i, nil
}

func (i *Instance) start(ctx context.Context) error {
	web, err := daemon.Listen(i.config.Listen, i.config.TLS, i.config.Connections)
	if err != nil {
		return err
	}
	i.onStop(web.Close)
	i.URL, i.metrics = web.URL, newMetrics(i)
	if err := i.openLogins(); err != nil {
		return err
	}
	if err := i.openLog(ctx); err != nil {
		return err
	}
	if err := i.openReader(ctx); err != nil {
		return err
	}
	i.rules.WaitForKeys()
	var background sync.WaitGroup
	background.Go(func() { i.rules.Watch(i.stopping, i.config.Reload, time.Tick(WatchInterval)) })
	background.Go(i.watchRows)
	i.onStop(background.Wait)
	mux := http.NewServeMux()
	mux.Handle("GET /healthz", i.Probes())
	mux.Handle("GET /readyz", i.Probes())
	if err := i.mount(mux); err != nil {
		return err
	}
	i.metrics.gauge("requests_open", "Requests under way, with streams and waiting hooks.", func() float64 { return float64(web.Open()) })
	i.onStop(web.Serve(mux, i.log))
	return nil
}

func (i *Instance) openLog(ctx context.Context) (err error) {
	if i.Relay, err = i.connect(ctx, "relay", "main"); err != nil {
		return err
	}
	if i.ledger, err = i.connect(ctx, "relay", "ledger"); err != nil {
		return err
	}
	if i.Log, err = eventlog.Open(ctx, eventlog.Config{Space: i.Space, Conn: i.Relay, Ledger: i.ledger, Logger: i.log}); err != nil {
		return exit.Failed(err, "the broker needs the streams of the space: run cotalctl provision space with the same --server")
	}
	i.onStop(i.Log.Close)
	return nil
}

// connect opens one of the instance's own connections.
func (i *Instance) connect(ctx context.Context, profile, account string) (*nats.Conn, error) {
	conn, err := connect.Await(ctx, i.log, i.config.Server, func() (*nats.Conn, error) { return i.Logins.Own(ctx, i.own(profile, account)) })
	if err != nil {
		return nil, connect.Explained(fmt.Sprintf("%s as %s in account %s", connect.Redacted(i.config.Server), profile, account), err)
	}
	return conn, nil
}

func (i *Instance) dial(ctx context.Context, options ...nats.Option) (*nats.Conn, error) {
	return connect.To(ctx, i.config.Server, slices.Concat(options, i.config.Options)...)
}

// onStop registers f to be called by Stop, in reverse order of registration.
func (i *Instance) onStop(f func()) { i.closers = append(i.closers, f) }

// Stop ends streams, sockets and waiting hooks, lets other requests finish, and closes everything.
func (i *Instance) Stop() {
	i.stopped.Do(func() {
		i.stop()
		for _, f := range slices.Backward(i.closers) {
			f()
		}
	})
}

// Wait returns nil when ctx ends, or the reason why the instance can serve no more.
func (i *Instance) Wait(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-i.Log.Context().Done():
		return exit.Failed(context.Cause(i.Log.Context()), "run it again: it resumes from what is stored")
	}
}

// Reload reads the logins file again. After an error the old rules still apply.
func (i *Instance) Reload() error { return i.rules.Reload() }

// Ready reports whether the instance is connected, and follows the events.
func (i *Instance) Ready() bool {
	return i.stopping.Err() == nil && i.Log.Ready() && i.ledger.IsConnected()
}

// healthy returns false only if the process needs a restart. Waiting for the broker counts as healthy.
func (i *Instance) healthy() bool {
	return i.Log.Context().Err() == nil && !i.Relay.IsClosed() && !i.ledger.IsClosed()
}

// Probes serves /metrics, /healthz and /readyz.
func (i *Instance) Probes() http.Handler {
	works := func() bool { return i.Ready() && i.trial.Passes(i.Log.Check) }
	return daemon.Probes(daemon.WithRuntime(i.metrics.registry), i.healthy, works, i.trial.Causes(lasting.Silent))
}
