package socket

import (
	"cmp"
	"context"
	"log/slog"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/broker/cbqs/chain"
	"github.com/cotalctl/cotalctl/broker/cbqs/queue"
	"github.com/cotalctl/cotalctl/broker/internal/transport"
)

// Config is what a Handler needs. Queues and Chain are required.
type Config struct {
	Queues *queue.Queues
	Chain  *chain.Cache
	Now    func() time.Time // the clock for grants, challenges and the delivered rate; nil means time.Now
	Log    *slog.Logger     // nil turns logging off
	Limits
}

// Limits are the limits that the provider chooses, because the chain does not set them. A zero field selects the default.
type Limits struct {
	Connections   int           // default 4,096
	Sessions      int           // total over all connections, including open challenges; default 65,536
	Subscriptions int           // total over all connections; default 16,384
	Ping          time.Duration // ping interval; a peer that is silent for three intervals is disconnected; default 30s
	Stall         time.Duration // how long a peer may stop reading, beyond slow_consumer_timeout_ms; default 1m
	Idle          time.Duration // how long a connection stays open after its last session; default 5m
}

func (l Limits) withDefaults() Limits {
	return Limits{
		Connections: cmp.Or(l.Connections, 4096), Sessions: cmp.Or(l.Sessions, 65536), Subscriptions: cmp.Or(l.Subscriptions, 16384),
		Ping: cmp.Or(l.Ping, 30*time.Second), Stall: cmp.Or(l.Stall, time.Minute), Idle: cmp.Or(l.Idle, 5*time.Minute),
	}
}

// Stats has current counts, and totals since New.
type Stats struct {
	Connections   int
	Sessions      int // including open challenges
	Subscriptions int

	Frames        uint64 // frames received
	Errors        uint64 // Error frames that were sent
	SlowConsumers uint64
	TurnedAway    uint64 // connections over the limit
}

// Handler serves the WebSocket. The HTTP server must use HTTP/1.1, and needs timeouts for the TLS handshake and the request header.
type Handler struct {
	config Config
	ctx    context.Context
	stop   context.CancelFunc
	mu     sync.Mutex // orders open.Add before open.Wait, and guards strangers
	open   sync.WaitGroup

	strangers map[string][]*conn // by address, the connections that have had no session, oldest first

	connections, sessions, subscriptions      slots
	frames, errors, slowConsumers, turnedAway atomic.Uint64
}

// slots is a counting semaphore.
type slots chan struct{}

func (s slots) take() bool {
	select {
	case s <- struct{}{}:
		return true
	default:
		return false
	}
}

func (s slots) give() { <-s }

// New returns the handler.
func New(c Config) *Handler {
	c.Limits, c.Log = c.Limits.withDefaults(), cmp.Or(c.Log, slog.New(slog.DiscardHandler))
	if c.Now == nil {
		c.Now = time.Now
	}
	h := &Handler{
		config: c, connections: make(slots, c.Connections), sessions: make(slots, c.Sessions), subscriptions: make(slots, c.Subscriptions),
		strangers: map[string][]*conn{},
	}
	h.ctx, h.stop = context.WithCancel(context.Background())
	return h
}

// Close gives running requests a second to finish, then closes all connections and waits for them. http.Server does not do this for
// WebSockets.
func (h *Handler) Close() {
	h.mu.Lock()
	h.stop()
	h.mu.Unlock()
	h.open.Wait()
}

// Stats returns the counters.
func (h *Handler) Stats() Stats {
	return Stats{
		Connections: len(h.connections), Sessions: len(h.sessions), Subscriptions: len(h.subscriptions),
		Frames: h.frames.Load(), Errors: h.errors.Load(), SlowConsumers: h.slowConsumers.Load(), TurnedAway: h.turnedAway.Load(),
	}
}

// ServeHTTP upgrades the connection and returns at once, so that the HTTP request can be freed.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.ContentLength != 0 { // the upgrade would wait for the body
		w.Header().Set("Connection", "close")
		http.Error(w, "an upgrade request must not have a body", http.StatusBadRequest)
		return
	}
	c := newConn(h)
	c.peer, _, _ = net.SplitHostPort(r.RemoteAddr)
	if refusal := h.admit(c); refusal != "" {
		w.Header().Set("Retry-After", "1")
		w.Header().Set("Connection", "close")
		http.Error(w, refusal, http.StatusServiceUnavailable)
		return
	}
	upgrade := &transport.Upgrade{ResponseWriter: w}
	// Any Origin may connect: a session needs the holder's key, which no browser adds by itself.
	ws, err := websocket.Accept(upgrade, r, &websocket.AcceptOptions{InsecureSkipVerify: true, OnPingReceived: c.onPing, OnPongReceived: c.onPong})
	if err != nil { // Accept has answered
		h.leave(c)
		return
	}
	c.ws, c.transport = ws, upgrade.Conn
	go func() {
		defer h.leave(c)
		c.serve()
	}()
}

func (h *Handler) admit(c *conn) (refusal string) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.ctx.Err() != nil {
		return stopping.reason
	}
	crowd := c.peer
	if len(h.strangers[crowd]) >= max(h.config.Connections/4, leastShare) || !h.connections.take() {
		for peer, own := range h.strangers {
			if len(own) > len(h.strangers[crowd]) {
				crowd = peer
			}
		}
		own := h.strangers[crowd]
		if len(own) == 0 || own[0].unproven.Age() < handshakeGrace {
			h.turnedAway.Add(1)
			return "the broker has too many connections"
		}
		own[0].end(noSession)
		own[0].replaced, h.strangers[crowd] = true, own[1:]
	}
	h.open.Add(1)
	h.strangers[c.peer] = append(h.strangers[c.peer], c)
	return ""
}

// One address may hold a quarter of the connection slots without a session, or leastShare. Beyond that, or if all slots are in use, a new
// connection replaces the oldest of the address with the most, if that one is at least handshakeGrace old. So idle peers cannot block others.
const leastShare, handshakeGrace = 16, time.Second

// know removes a connection from the list of connections that have had no session.
func (h *Handler) know(c *conn) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.strangers[c.peer] = slices.DeleteFunc(h.strangers[c.peer], func(other *conn) bool { return other == c }); len(h.strangers[c.peer]) == 0 {
		delete(h.strangers, c.peer)
	}
}

func (h *Handler) leave(c *conn) {
	if h.know(c); !c.replaced {
		h.connections.give()
	}
	h.open.Done()
}

func (h *Handler) nowMS() uint64 { return uint64(max(h.config.Now().UnixMilli(), 0)) }

func milliseconds(n uint64) time.Duration { return time.Duration(n) * time.Millisecond }
