//go:build integration

package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/client"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

func event(t testing.TB, session string, seq int) *aep.Event {
	t.Helper()
	e, err := aep.New(aep.Event{ID: fmt.Sprint(session, seq), Type: "progress.status", Time: "2026-07-03T10:00:00Z", Source: "aep://h/a",
		Agent: "a", Session: session, Seq: int64(seq)})
	natstest.OK(t, err)
	return e
}

// proxy forwards to a real endpoint. edit may change a request, or answer it and return true.
func proxy(t *testing.T, target string, edit func(http.ResponseWriter, *http.Request) bool) *httptest.Server {
	u, _ := url.Parse(target)
	forward := httputil.NewSingleHostReverseProxy(u)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !edit(w, r) {
			forward.ServeHTTP(w, r)
		}
	}))
	t.Cleanup(server.Close)
	return server
}

// follow returns a function that takes the next n items of a stream, as ids.
func follow(t *testing.T, c *client.Client, request client.Request) func(n int) []string {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	next, stop := iter.Pull2(c.Stream(ctx, request))
	t.Cleanup(func() { cancel(); stop() })
	return func(n int) (got []string) {
		for range n {
			switch item, err, ok := next(); {
			case !ok:
				got = append(got, "end")
			case err != nil:
				got = append(got, err.Error())
			case item.Exhausted != nil:
				got = append(got, "exhausted "+item.Exhausted.String())
			default:
				got = append(got, item.Event.ID)
			}
		}
		return got
	}
}

func TestClient(t *testing.T) {
	s := aeptest.New(t, aeptest.Options{})
	i := s.Serve(func(c *aeptest.Config) { c.Replay = 3 })
	token := s.Token("all")
	direct := &client.Client{URL: i.URL, Token: token}
	post := func(t *testing.T, events ...*aep.Event) {
		t.Helper()
		natstest.OK(t, direct.Post(t.Context(), events))
	}

	t.Run("a batch is sent again unchanged", func(t *testing.T) {
		bodies := make(chan string, 2)
		flaky := proxy(t, i.URL, func(w http.ResponseWriter, r *http.Request) bool {
			if len(bodies) == cap(bodies) {
				return false
			}
			body, _ := io.ReadAll(r.Body)
			if bodies <- string(body); len(bodies) == 1 {
				panic(http.ErrAbortHandler)
			}
			w.WriteHeader(http.StatusBadGateway)
			return true
		})
		e := event(t, "retry", 0)
		aeptest.Same(t, nil, (&client.Client{URL: flaky.URL, Token: token}).Post(t.Context(), []*aep.Event{e}))
		aeptest.Same(t, strings.Repeat(string(e.Bytes())+"\n", 2), <-bodies+<-bodies)
		aeptest.Same(t, []string{"retry0", "end"}, follow(t, direct, client.Request{All: true, ReplayOnly: true, Filter: `{"session":"retry"}`})(2))
	})

	t.Run("a refusal is final, and patience ends", func(t *testing.T) {
		batch := []*aep.Event{event(t, "refused", 0)}
		err := (&client.Client{URL: i.URL, Token: s.Token("viewer"), Note: func(err error) { t.Error(err) }}).Post(t.Context(), batch)
		if r, ok := errors.AsType[*client.Refusal](err); !ok || r.Status != 403 || r.Code != "unauthorized" || *r.Index != 0 {
			t.Errorf("got %v, want 403 at the index 0", err)
		}
		away := proxy(t, i.URL, func(w http.ResponseWriter, _ *http.Request) bool { w.WriteHeader(503); return true })
		if err := (&client.Client{URL: away.URL, Patience: 200 * time.Millisecond}).Post(t.Context(), batch); err == nil {
			t.Error("got no error from an endpoint that stays away")
		}
	})

	for _, c := range []struct {
		name   string
		cursor bool
		want   []string
	}{
		{"by-cursor", true, []string{"by-cursor1", "new-by-cursor0", "by-cursor2"}},
		{"by-triples", false, []string{"by-triples1", "by-triples2"}},
	} {
		t.Run("resume "+c.name, func(t *testing.T) {
			var away atomic.Bool
			front := proxy(t, i.URL, func(w http.ResponseWriter, r *http.Request) bool {
				if query := r.URL.Query(); !c.cursor {
					query.Del("cursor")
					r.URL.RawQuery = query.Encode()
				}
				if away.Load() {
					panic(http.ErrAbortHandler)
				}
				return false
			})
			take := follow(t, &client.Client{URL: front.URL, Token: token}, client.Request{Opened: func() { post(t, event(t, c.name, 0)) }})
			aeptest.Same(t, []string{c.name + "0"}, take(1))
			away.Store(true)
			front.CloseClientConnections()
			post(t, event(t, c.name, 0), event(t, c.name, 1), event(t, "new-"+c.name, 0), event(t, c.name, 2))
			away.Store(false)
			aeptest.Same(t, c.want, take(len(c.want)))
		})
	}

	t.Run("replay-exhausted", func(t *testing.T) {
		post(t, event(t, "a b", 0), event(t, "a b", 1), event(t, "a b", 2), event(t, "a b", 3))
		take := follow(t, direct, client.Request{From: []aep.Position{{Session: "a b", Seq: -1}}, ReplayOnly: true})
		aeptest.Same(t, []string{"exhausted a b:0:1", "a b1", "a b2", "a b3", "end"}, take(5))
	})

	t.Run("a revoked login ends the stream", func(t *testing.T) {
		take := follow(t, &client.Client{URL: i.URL, Token: s.Token("reader")}, client.Request{Opened: func() { s.Revoke("reader") }})
		aeptest.Same(t, []string{"the endpoint answers 401 unauthorized: the token is refused", "end"}, take(2))
	})
}

func TestSeen(t *testing.T) {
	var seen client.Seen
	first := func(source, id string) bool { return seen.First(&aep.Event{Source: source, ID: id}) }
	aeptest.Same(t, []bool{true, true, true, false}, []bool{first("a", "bc"), first("ab", "c"), first("b", "bc"), first("a", "bc")})
	for _, forgotten := range []bool{false, true} {
		for n := range client.Remembered {
			first(fmt.Sprint(forgotten), fmt.Sprint(n))
		}
		aeptest.Same(t, forgotten, first("a", "bc"))
	}
}

func TestStreamGoesOnAfterAnEviction(t *testing.T) {
	s := aeptest.New(t, aeptest.Options{})
	s.KeepLast(2)
	first := s.Serve()
	emitter := &client.Client{URL: first.URL, Token: s.Token("coder")}
	aeptest.Same(t, nil, emitter.Post(t.Context(), []*aep.Event{event(t, "a", 0)}))
	for seq := range 4 {
		aeptest.Same(t, nil, emitter.Post(t.Context(), []*aep.Event{event(t, "b", seq)}))
	}
	var calls atomic.Int32
	front := proxy(t, s.Serve().URL, func(_ http.ResponseWriter, r *http.Request) bool {
		if calls.Add(1) == 1 { // simulate a reader that has been offline since the first event
			r.URL.RawQuery = "cursor=1"
		}
		return false
	})
	var notes []string
	next := follow(t, &client.Client{URL: front.URL, Token: s.Token("reader"), Note: func(err error) { notes = append(notes, err.Error()) }}, client.Request{})
	aeptest.Same(t, []string{"b2", "b3"}, next(2))
	aeptest.Same(t, true, strings.Contains(strings.Join(notes, " "), "has dropped events"))
}
