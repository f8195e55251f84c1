package inbox

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"mime"
	"net/http"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/cotalctl/cotalctl/broker/aep/calls"
	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/danger"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/broker/aep/internal/quota"
	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/broker/aep/rules"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const (
	maxBody   = 32 << 10
	routeWait = 10 * time.Second
)

var encoding = json.JoinOptions(json.Deterministic(true), jsontext.AllowInvalidUTF8(true), jsontext.EscapeForHTML(true))

// Config has the parts of the instance that the inbox uses.
type Config struct {
	Log      *eventlog.Log
	Logins   *login.Logins
	Router   *control.Router
	Rules    *rules.Book
	Redactor aep.Redactor // applied to the text of answers
	Logger   *slog.Logger
	Stopping context.Context // cancelling it ends the feeds
}

// Inbox serves /inbox/.
type Inbox struct {
	c       Config
	feeds   *quota.Quota
	list    danger.List
	mux     *http.ServeMux
	mirror  *eventlog.Mirror
	changes atomic.Uint64

	mu    sync.RWMutex
	state *state
}

// New reads the log in the background, and follows it until Close.
func New(c Config) *Inbox {
	h := &Inbox{c: c, list: c.Rules.List(), mux: http.NewServeMux(), state: newState(c.Rules.List()), feeds: quota.New(partyFeeds, maxFeeds)}
	h.mirror = c.Log.Mirror(h.load, h.apply)
	h.handle("GET /inbox/feed", h.feed)
	h.handle("/", func(http.ResponseWriter, *http.Request, *login.Login) error { return errUnknown })
	h.views()
	h.actions()
	return h
}

// Close stops following the log.
func (h *Inbox) Close() { h.mirror.Close() }

func (h *Inbox) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("Cache-Control", "no-store")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	h.mux.ServeHTTP(w, r)
}

// Waiting returns the requests that wait for a person, in stored order, for package calls.
func (h *Inbox) Waiting() (list []calls.Request) {
	now := time.Now()
	for _, r := range h.requests(func(r *request) bool { return r.waits(now) }) {
		c := calls.Request{Entry: r.Entry, Key: r.key(), Expires: r.expires,
			Dangerous: func() bool { return r.severe() || r.readable && r.verdict().Dangerous() }}
		for _, n := range r.notes {
			if n.Type == "attention.routed" && n.By == h.c.Log.Relay().Party() {
				c.Called = append(c.Called, n.data.To)
			}
		}
		list = append(list, c)
	}
	return list
}

// CatchUp waits until the inbox and the rules have every event that any instance has acknowledged.
func (h *Inbox) CatchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, routeWait)
	defer cancel()
	head, err := h.c.Log.Head(ctx)
	if err != nil {
		return err
	}
	return cmp.Or(h.mirror.CatchUp(ctx, head), h.c.Rules.CatchUp(ctx, head))
}

// call is one HTTP request to a route other than the feed.
type call struct {
	*view
	*http.Request
	body []byte
}

func (h *Inbox) views() {
	h.route("GET /inbox/now", http.StatusOK, func(c call) (any, error) {
		recent := c.recent()
		now := c.snapshot(recent)
		now.Time, now.Sessions = millis(c.now), c.working(recent)
		return now, nil
	})
	h.route("GET /inbox/requests/{key}", http.StatusOK, ofRequest(func(c call, r *request) (any, error) {
		out := c.request(r)
		out.Before = c.before(c.Context(), r)
		return out, nil
	}))
	h.route("GET /inbox/requests/{key}/steps/{step}", http.StatusOK, ofRequest(func(c call, r *request) (any, error) {
		return c.file(c.Context(), r, c.PathValue("step"))
	}))
	h.route("GET /inbox/requests/{key}/rule", http.StatusOK, ofRequest(func(c call, r *request) (any, error) { return c.offer(r) }))
	h.route("GET /inbox/groups/{key}", http.StatusOK, func(c call) (any, error) { return c.group(c.PathValue("key")), nil })
	h.route("GET /inbox/rules", http.StatusOK, func(c call) (any, error) { return c.ruleList(), nil })
	h.route("GET /inbox/history", http.StatusOK, func(c call) (any, error) {
		f, err := parseFilter(c.URL.Query())
		if err != nil {
			return nil, err
		}
		return c.history(f), nil
	})
}

func (h *Inbox) actions() {
	h.route("POST /inbox/requests/{key}/answer", http.StatusAccepted, withBody(func(c call, a Answer) (any, error) {
		r, err := c.lookup(c.PathValue("key"))
		if err != nil {
			return nil, err
		}
		return Sent{Time: millis(c.now)}, c.answer(c.Context(), r, a)
	}))
	h.route("POST /inbox/requests/{key}/rule", http.StatusAccepted, withBody(func(c call, n NewRule) (any, error) {
		r, err := c.lookup(c.PathValue("key"))
		if err != nil {
			return nil, err
		}
		key, err := c.addRule(c.Context(), r, n)
		return Sent{Time: millis(c.now), Rule: key}, err
	}))
	h.route("POST /inbox/answers", http.StatusOK, withBody(func(c call, g GroupAnswer) (any, error) { return c.answerGroup(c.Context(), g) }))
	h.route("POST /inbox/sessions/{key}/{verb}", http.StatusAccepted, withBody(func(c call, o Order) (any, error) {
		return c.order(c.Context(), c.PathValue("key"), c.PathValue("verb"), o)
	}))
	h.route("DELETE /inbox/rules/{key}", http.StatusNoContent, func(c call) (any, error) {
		return nil, c.removeRule(c.Context(), c.PathValue("key"))
	})
}

func ofRequest(serve func(call, *request) (any, error)) func(call) (any, error) {
	return func(c call) (any, error) {
		r, err := c.lookup(c.PathValue("key"))
		if err != nil {
			return nil, err
		}
		return serve(c, r)
	}
}

func withBody[T any](serve func(call, T) (any, error)) func(call) (any, error) {
	return func(c call) (any, error) {
		var body T
		kind, _, _ := mime.ParseMediaType(c.Header.Get("Content-Type"))
		if kind != "application/json" || json.Unmarshal(c.body, &body, json.RejectUnknownMembers(true)) != nil {
			return nil, &Problem{"invalid", "The body must be application/json, with the members of this route only."}
		}
		return serve(c, body)
	}
}

// lookup returns the request with a key, if the login may see it.
func (v *view) lookup(key string) (*request, error) {
	stored, _ := strconv.ParseUint(key, 10, 64)
	if found := v.requests(func(r *request) bool { return r.Stored == stored && v.knows(r.Entry) }); found != nil {
		return found[0], nil
	}
	return nil, errUnknown
}

// route registers a JSON handler. The handler first catches up with the log, so that it never shows or acts on state that another instance
// has changed.
func (h *Inbox) route(pattern string, status int, serve func(call) (any, error)) {
	h.handle(pattern, func(w http.ResponseWriter, r *http.Request, l *login.Login) error {
		conn := http.NewResponseController(w)
		_ = conn.SetReadDeadline(time.Now().Add(routeWait))
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxBody))
		if err != nil {
			return &Problem{"invalid", "The body has more than 32 KiB, or came too slowly."}
		}
		_ = conn.SetReadDeadline(time.Time{})
		ctx, cancel := context.WithTimeout(r.Context(), routeWait)
		defer cancel()
		if err := h.CatchUp(ctx); err != nil {
			return err
		}
		answer, err := serve(call{h.view(l), r.WithContext(ctx), body})
		if err == nil {
			write(w, status, answer)
		}
		return err
	})
}

func (h *Inbox) handle(pattern string, serve func(http.ResponseWriter, *http.Request, *login.Login) error) {
	h.mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
		l, err := h.c.Logins.Of(r)
		if err != nil {
			login.Refuse(w, err)
			return
		}
		defer l.Release()
		if err := serve(w, r, l); err != nil {
			p := h.problem(err)
			write(w, p.status(), p)
		}
	})
}

func write(w http.ResponseWriter, status int, body any) {
	conn := http.NewResponseController(w)
	_ = conn.SetWriteDeadline(time.Now().Add(writeWait))
	w.Header().Set("Content-Type", "application/json")
	if w.WriteHeader(status); body != nil {
		_, _ = w.Write(encode(body))
	}
}
