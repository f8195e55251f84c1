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
	Context context.Context // cancelling it closes every socket
	Logins  *login.Logins
	Source  subscription.Source
	Router  *control.Router
	Logger  *slog.Logger
	Limits
}

// Limits bound the resources that clients can use. A zero field selects the default.
type Limits struct {
	Sockets       int           // maximum open sockets; default 16,384
	PartySockets  int           // maximum open sockets of one party; default 4,096
	Subscriptions int           // per socket, default 64; the limits per party and in total are twice the socket limits
	Hello         time.Duration // deadline for the client's hello; default 10s
	Ping          time.Duration // ping interval; a client that is silent for three intervals is closed; default 30s
	Stall         time.Duration // how long a client may stop reading; closing the socket may take as long again; default 5m
	Patience      time.Duration // how long to retry while the broker is unavailable; default 15s
	Lag           time.Duration // how long a command or roster request waits for claims from other sockets; default 20ms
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
	parties map[string]*quota // only parties with an open socket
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
	// Skip the library's Origin check. Logins.Of refuses cross-origin requests without a token, and browsers never add a token by
	// themselves.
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
	detail := fmt.Sprintf("an instance serves at most %d sockets, and at most %d for one party", h.config.Sockets, h.config.PartySockets)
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
