// Package cbqsd is the process of cotalctl cbqs serve. An instance is either a space's writer or a standby. It serves the WebSocket and the
// probes on one listener. Start in instance.go; term.go connects the parts. Section numbers are those of CIP-39.
package cbqsd

import (
	"cmp"
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"errors"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cotalctl/cotalctl/broker/cbqs/chain"
	"github.com/cotalctl/cotalctl/broker/cbqs/socket"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Contract is the embedded contract of the spaces that an instance serves.
const Contract = "cbqs-v2"

// maxConnections is above the limit on WebSockets, so that the probes still answer when that limit is reached.
const maxConnections = 20_000

// Config describes an instance. A zero field selects the default.
type Config struct {
	Servers  Servers
	Takeover time.Duration // how long the writer may be silent before a standby takes over; default 3s

	Chain         chain.Source
	Keys          []ed25519.PrivateKey // the provider's signing keys
	Provider      cbqs.Address         // required
	ChainInstance cbqs.ID              // defaults to the first chain instance seen
	BlockTime     time.Duration        // measured if zero

	Listen string      // HOST:PORT; default 127.0.0.1:0
	TLS    *tls.Config // the listener's TLS settings; optional
	Limits socket.Limits

	// Became is called when the instance has become the writer or a standby. An error stops the instance.
	Became func(i *Instance, role Role) error

	Version string           // shown in /statusz
	Now     func() time.Time // defaults to time.Now
	Log     *slog.Logger     // nil turns logging off
	Buffer  *daemon.LogBuffer
}

// Role is what an instance does for its space.
type Role string

// The roles.
const (
	Starting Role = "starting" // the instance waits for the servers, or is between two roles
	Standby  Role = "standby"
	Writer   Role = "writer"
)

// Instance is one running broker.
type Instance struct {
	URL      string // base URL of the probes
	Endpoint string // URL of the WebSocket

	config  Config
	log     *slog.Logger
	probes  http.Handler
	role    atomic.Value         // holds a Role
	term    atomic.Pointer[term] // nil unless this instance is the writer
	counts  counts
	stop    context.CancelFunc
	stopWeb func()
	done    chan struct{}
	err     error // why done has closed; nil after Stop

	connected, checked bool // whether the servers were ever reached, and ever checked; used only by run
}

// Start listens and returns. The instance then waits for the servers, becomes the writer or a standby, and serves until Stop.
// It takes only the values of ctx.
func Start(ctx context.Context, c Config) (*Instance, error) {
	if c.Now == nil {
		c.Now = time.Now
	}
	web, err := daemon.Listen(cmp.Or(c.Listen, "127.0.0.1:0"), c.TLS, max(2*c.Limits.Connections, maxConnections))
	if err != nil {
		return nil, err
	}
	i := &Instance{URL: web.URL, Endpoint: "ws" + strings.TrimPrefix(web.URL, "http") + "/ws",
		config: c, log: daemon.Throttled(c.Log), counts: counts{earlier: map[string]uint64{}}, done: make(chan struct{})}
	i.role.Store(Starting)
	i.probes = i.newProbes()
	mux := http.NewServeMux()
	mux.Handle("/", i.probes)
	mux.HandleFunc("/ws", i.serveSocket)
	life, stop := context.WithCancel(context.WithoutCancel(ctx))
	i.stop, i.stopWeb = stop, sync.OnceFunc(web.Serve(mux, i.log))
	go func() {
		defer close(i.done)
		i.err = i.run(life)
	}()
	return i, nil
}

func (i *Instance) serveSocket(w http.ResponseWriter, r *http.Request) {
	if t := i.term.Load(); t != nil {
		t.sockets.ServeHTTP(w, r)
		return
	}
	w.Header().Set("Retry-After", "1")
	http.Error(w, "this instance is not the writer; try the provider's other endpoints", http.StatusServiceUnavailable)
}

// Stop takes no more requests, commits and answers those that it has taken, and closes everything.
func (i *Instance) Stop() {
	i.stop()
	<-i.done
	i.stopWeb()
}

// Wait returns nil when ctx ends or after Stop, or else the reason why the instance can serve no more.
func (i *Instance) Wait(ctx context.Context) error {
	select {
	case <-ctx.Done():
		return nil
	case <-i.done:
		return i.err
	}
}

// Role returns what the instance does now.
func (i *Instance) Role() Role { return i.role.Load().(Role) }

// Sockets returns the counters of a writer's WebSocket, else zeros.
func (i *Instance) Sockets() socket.Stats {
	if t := i.term.Load(); t != nil {
		return t.sockets.Stats()
	}
	return socket.Stats{}
}

// Chain returns the cache of chain snapshots if the instance is the writer, else nil.
func (i *Instance) Chain() *chain.Cache {
	if t := i.term.Load(); t != nil {
		return t.chain
	}
	return nil
}

// Ready returns an error if the instance cannot store records now. A chain outage does not make it unready (§17).
func (i *Instance) Ready() error {
	t := i.term.Load()
	if t == nil {
		return errors.New("this instance is not the writer")
	}
	err := cmp.Or(t.store.Ready(), t.chain.Ready())
	if err == nil && t.front != nil && !t.front.IsConnected() {
		return errors.New("the connection for requests over NATS is down")
	}
	return err
}

// Probes serves /healthz, /readyz, /statusz and /metrics, as the instance's own listener does.
func (i *Instance) Probes() http.Handler { return i.probes }
