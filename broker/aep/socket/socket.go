package socket

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"time"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/broker/aep/subscription"
	"github.com/cotalctl/cotalctl/broker/internal/transport"
)

// Config describes the binding.
type Config struct {
	Context context.Context // its end closes every socket
	Logins  *login.Logins
	Source  subscription.Source
	Router  *control.Router
	Logger  *slog.Logger
	Limits
}

// Limits bound what clients can take. A zero field has the default in parentheses.
type Limits struct {
	Sockets       int           // (16,384)
	PartySockets  int           // the same for one party (4,096)
	Subscriptions int           // of one socket (64); a party, and all together, may have twice as many as they may have sockets
	Hello         time.Duration // until hello must have come (10s)
	Ping          time.Duration // between pings; a client that is silent for three of them is closed (30s)
	Stall         time.Duration // for which a client may read nothing; closing then waits as long again (5m)
	Patience      time.Duration // for which a request is tried again while the broker is away (15s)
	Lag           time.Duration // for which a command or a request for the roster waits for claims of other sockets (20ms)
}

func (l Limits) withDefaults() Limits {
	return Limits{
		Sockets: cmp.Or(l.Sockets, 16384), PartySockets: cmp.Or(l.PartySockets, 4096), Subscriptions: cmp.Or(l.Subscriptions, 64),
		Hello: cmp.Or(l.Hello, 10*time.Second), Ping: cmp.Or(l.Ping, 30*time.Second),
		Stall: cmp.Or(l.Stall, 5*time.Minute), Patience: cmp.Or(l.Patience, 15*time.Second), Lag: cmp.Or(l.Lag, 20*time.Millisecond),
	}
}

// Handler serves /socket.
type Handler struct {
	config Config
	ctx    context.Context
	stop   context.CancelFunc
	open   sync.WaitGroup

	mu      sync.Mutex
	all     *quota
	parties map[string]*quota // of those that have a socket
}

// New returns the binding.
func New(c Config) *Handler {
	c.Limits, c.Logger = c.Limits.withDefaults(), cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	c.Source.Buffer = cmp.Or(c.Source.Buffer, subscription.DefaultBuffer)
	h := &Handler{config: c, all: newQuota(c.Sockets, allLarge, allReplays), parties: map[string]*quota{}}
	h.ctx, h.stop = context.WithCancel(cmp.Or(c.Context, context.Background()))
	return h
}

// Close sends closing on every socket and waits until all are closed. An http.Server does not wait for them.
func (h *Handler) Close() {
	h.mu.Lock()
	h.stop()
	h.mu.Unlock()
	h.open.Wait()
}

// Open is the number of sockets.
func (h *Handler) Open() int { return len(h.all.sockets.taken) }

// ServeHTTP returns after the handshake, so that a socket keeps nothing of its request.
func (h *Handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	l, err := h.config.Logins.Of(r)
	if err != nil {
		login.Refuse(w, err)
		return
	}
	q, ok := h.admit(l.Party())
	if !ok {
		l.Release()
		h.refuse(w)
		return
	}
	leave := func() {
		l.Release()
		h.leave(l.Party(), q)
	}
	// Logins.Of has judged the Origin: a browser adds no token by itself, so a foreign page that has one may connect.
	upgrade := &transport.Upgrade{ResponseWriter: w}
	ws, err := websocket.Accept(upgrade, r, &websocket.AcceptOptions{InsecureSkipVerify: true})
	if err != nil { // Accept has answered
		leave()
		return
	}
	go func() {
		defer leave()
		newConn(h, l, q, ws, upgrade.Conn).serve()
	}()
}

func (h *Handler) refuse(w http.ResponseWriter) {
	status, code := http.StatusTooManyRequests, limitExceeded
	detail := fmt.Sprintf("an instance serves %d sockets, and %d of one party", h.config.Sockets, h.config.PartySockets)
	if h.ctx.Err() != nil {
		status, code, detail = http.StatusServiceUnavailable, unavailable, stopping.reason
	}
	w.Header().Set("Retry-After", "1")
	w.Header().Set("Connection", "close")
	login.WriteError(w, status, code, detail)
}

// admit counts a socket, and returns its party's quota.
func (h *Handler) admit(party string) (*quota, bool) {
	h.mu.Lock()
	defer h.mu.Unlock()
	q := h.parties[party]
	if q == nil {
		q = h.all.share(h.config.PartySockets)
	}
	if h.ctx.Err() != nil || !q.sockets.try() {
		return nil, false
	}
	h.parties[party] = q
	h.open.Add(1)
	return q, true
}

func (h *Handler) leave(party string, q *quota) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if q.sockets.give(); len(q.sockets.taken) == 0 {
		delete(h.parties, party)
	}
	h.open.Done()
}
