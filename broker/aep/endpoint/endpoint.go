package endpoint

import (
	"cmp"
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/internal/quota"
	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/broker/aep/subscription"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// Store is the part of [eventlog.Log] that the endpoint writes to.
type Store interface {
	Append(ctx context.Context, w eventlog.Writer, events []*aep.Event) error
}

// Subscription is the part of [subscription.Subscription] that the endpoint reads from.
type Subscription interface {
	Next(ctx context.Context) ([]subscription.Item, error)
	Cursor() (stored uint64, ok bool)
	Close()
}

// Subscribe opens a subscription.
type Subscribe func(ctx context.Context, r eventlog.Reader, request subscription.Request) (Subscription, error)

// SubscribeTo returns a Subscribe function that opens its subscriptions on source.
func SubscribeTo(source subscription.Source) Subscribe {
	return func(ctx context.Context, r eventlog.Reader, request subscription.Request) (Subscription, error) {
		return source.Open(ctx, r, request)
	}
}

// Config describes an endpoint.
type Config struct {
	Context   context.Context // cancelling it ends every stream
	Space     aep.Space
	Logins    *login.Logins
	Store     Store
	Subscribe Subscribe
	Buffer    int // events replayed per session; 0 means subscription.DefaultBuffer
	Logger    *slog.Logger
	Limits
}

// Limits bound the resources that clients can use. A zero field selects the default.
type Limits struct {
	Body         int           // maximum bytes of one request; default 8 MiB
	Held         int           // maximum bytes of all bodies at once; default 128 MiB
	PartyHeld    int           // maximum bytes of one party's bodies at once; default 32 MiB
	Streams      int           // maximum open streams; default 2048
	PartyStreams int           // maximum open streams of one party; default 512
	ReadTimeout  time.Duration // time limit for reading one body; default 30s
	WriteTimeout time.Duration // how long a write to a subscriber may block; default 10m
	Ping         time.Duration // interval between pings on a stream; default 15s
}

func (l Limits) withDefaults() Limits {
	return Limits{
		Body: cmp.Or(l.Body, 8<<20), Held: cmp.Or(l.Held, 128<<20), PartyHeld: cmp.Or(l.PartyHeld, 32<<20),
		Streams: cmp.Or(l.Streams, 2048), PartyStreams: cmp.Or(l.PartyStreams, 512),
		ReadTimeout: cmp.Or(l.ReadTimeout, 30*time.Second), WriteTimeout: cmp.Or(l.WriteTimeout, 10*time.Minute),
		Ping: cmp.Or(l.Ping, 15*time.Second),
	}
}

// Endpoint is the handler of /events, /stream and /.well-known/aep.
type Endpoint struct {
	config        Config
	held, streams *quota.Quota
}

// New returns an endpoint.
func New(c Config) *Endpoint {
	c.Limits, c.Buffer = c.Limits.withDefaults(), cmp.Or(c.Buffer, subscription.DefaultBuffer)
	c.Context, c.Logger = cmp.Or(c.Context, context.Background()), cmp.Or(c.Logger, slog.New(slog.DiscardHandler))
	return &Endpoint{config: c, held: quota.New(c.PartyHeld, c.Held), streams: quota.New(c.PartyStreams, c.Streams)}
}

// ServeHTTP routes a request. CORS allows any origin, which is safe because browsers do not add bearer tokens by themselves, and
// cross-origin requests without a token are refused.
func (e *Endpoint) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Origin") != "" {
		w.Header().Set("Access-Control-Allow-Origin", "*")
		w.Header().Set("Access-Control-Expose-Headers", "Retry-After, WWW-Authenticate")
	}
	if r.ContentLength != 0 { // set it early, because net/http also reads the body of a refused request
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(e.config.ReadTimeout))
	}
	methods, known := methodsOf[r.URL.Path]
	switch {
	case !known:
		refuse(w, refusal{Status: http.StatusNotFound, Code: "not-found", Detail: "the path must be /events or /stream"})
	case r.Method == http.MethodPost && r.URL.Path == "/events":
		e.post(w, r)
	case r.Method == http.MethodGet && r.URL.Path == "/stream":
		e.stream(w, r)
	case (r.Method == http.MethodGet || r.Method == http.MethodHead) && r.URL.Path != "/stream":
		answer(w, http.StatusOK, discovery(e.config.Buffer))
	case r.Method == http.MethodOptions:
		preflight(w, methods)
	default:
		w.Header().Set("Allow", methods)
		refuse(w, refusal{Status: http.StatusMethodNotAllowed, Code: "method-not-allowed", Detail: "the method must be one of " + methods})
	}
}

var methodsOf = map[string]string{"/events": "GET, HEAD, POST, OPTIONS", "/stream": "GET, OPTIONS", "/.well-known/aep": "GET, HEAD, OPTIONS"}

func preflight(w http.ResponseWriter, methods string) {
	h := w.Header()
	h.Set("Allow", methods)
	h.Set("Access-Control-Allow-Methods", methods)
	h.Set("Access-Control-Allow-Headers", "Authorization, AEP-Version, Cache-Control, Content-Type, Last-Event-ID, *") // * does not cover Authorization
	h.Set("Access-Control-Allow-Private-Network", "true")
	h.Set("Access-Control-Max-Age", "7200")
	w.WriteHeader(http.StatusNoContent)
}

// refusal is the answer to a request that is not carried out.
type refusal struct {
	Status int    `json:"-"`
	Code   string `json:"error"`
	Detail string `json:"detail"`
	Index  *int   `json:"index,omitempty"` // zero-based index of the first bad line
}

// unavailable logs cause and returns a generic refusal, because cause may name servers and streams.
func (e *Endpoint) unavailable(ctx context.Context, cause error) refusal {
	if ctx.Err() == nil {
		e.config.Logger.Warn("a request failed because of the event log", "error", cause)
	}
	return refusal{Status: http.StatusServiceUnavailable, Code: "unavailable", Detail: "the event log does not answer; try again"}
}

func refuse(w http.ResponseWriter, r refusal) {
	if r.Status == http.StatusServiceUnavailable || r.Status == http.StatusTooManyRequests {
		w.Header().Set("Retry-After", "1")
	}
	answer(w, r.Status, r)
}

func answer(w http.ResponseWriter, status int, value any) {
	body, _ := json.Marshal(value) // cannot fail
	h := w.Header()
	h.Set("Content-Type", "application/json")
	h.Set("Content-Length", strconv.Itoa(len(body)+1))
	h.Set("Cache-Control", "no-store")
	h.Set("X-Content-Type-Options", "nosniff")
	w.WriteHeader(status)
	_, _ = w.Write(append(body, '\n')) // the client may be gone
}
