//go:build integration

package session_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/broker/services/reads"
	"github.com/cotalctl/cotalctl/broker/services/records"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/session"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

var definition = ep.Definition{Endpoint: "com.acme.term", Commands: []ep.CommandDefinition{
	{Declaration: ep.Declaration{Name: "open"}}, {Declaration: ep.Declaration{Name: "attach", Modes: []ep.Mode{ep.Any}}}}}

// rig is an instance that offers sessions, and a caller.
type rig struct {
	*cotaltest.Space
	t        *testing.T
	server   *cotal.Conn
	caller   *cotal.Conn
	endpoint *cotal.Endpoint
	offers   chan *cotal.Offer
}

func newRig(t *testing.T, s *cotaltest.Space, name string) *rig {
	def := definition
	def.Endpoint += name
	r := &rig{Space: s, t: t, server: s.Connect(s.Endpoint(def)), offers: make(chan *cotal.Offer, 1)}
	service := cotaltest.Must(r.server.Serve(t.Context(), &def))(t)
	for _, command := range def.Commands {
		service.Handle(command.Name, func(ctx context.Context, req *cotal.Request) (any, error) {
			var args struct{ Window, Seconds uint16 }
			if err := req.Decode(&args); err != nil {
				return nil, err
			}
			offer, err := req.OfferSession(ctx, session.Limits{Window: args.Window, TTL: time.Duration(args.Seconds) * time.Second})
			if err != nil {
				return nil, err
			}
			r.offers <- offer
			return offer.Grant, nil
		})
	}
	cotaltest.Run(t, service)
	r.caller = s.Agent(name, map[string]any{"capabilities": []any{cotaltest.Grant(def)}})
	r.endpoint = cotaltest.Must(r.caller.Endpoint(t.Context(), def.Endpoint))(t)
	return r
}

func (r *rig) grant(command string, args map[string]int, opts ...cotal.CallOption) (g session.Grant) {
	cotaltest.OK(r.t, r.endpoint.Call(r.t.Context(), command, args, &g, opts...))
	return g
}

func (r *rig) open(g session.Grant) (caller, server *session.Session) {
	accepted := make(chan error)
	go func() {
		var err error
		server, err = (<-r.offers).Accept(r.t.Context())
		accepted <- err
	}()
	caller, err := r.caller.OpenSession(r.t.Context(), g)
	cotaltest.OK(r.t, err)
	cotaltest.OK(r.t, <-accepted)
	return caller, server
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("%s:\n%s", what, diff)
	}
}

func expect(t *testing.T, s *session.Session, frames ...session.Frame) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), natstest.Patience)
	defer cancel()
	for _, want := range frames {
		equal(t, "the next frame", cotaltest.Must(s.Receive(ctx))(t), want)
	}
}

func data(text string) session.Frame  { return session.Frame{Kind: session.Data, Data: []byte(text)} }
func end(reason string) session.Frame { return session.Frame{Kind: session.End, Reason: reason} }

func newSpace(t *testing.T) *cotaltest.Space {
	s := cotaltest.New(t, cotaltest.Options{})
	s.Services(reads.Start, records.Start)
	return s
}

func TestSession(t *testing.T) {
	r, ctx := newRig(t, newSpace(t), "ann"), t.Context()
	g := r.grant("open", map[string]int{"Window": 4})
	var logged bytes.Buffer
	slog.New(slog.NewJSONHandler(&logged, nil)).Info(fmt.Sprintf("%v %+v %#v", g, g, g), "grant", g)
	equal(t, "a grant in the log", strings.Contains(logged.String(), cotaltest.Must(g.Claims())(t).ID), false)

	_, err := r.Agent("bob", nil).OpenSession(ctx, g)
	equal(t, "a leaked grant", ep.CodeOf(err), ep.PermissionDenied)
	caller, server := r.open(g)
	_, err = r.caller.OpenSession(ctx, g)
	equal(t, "a second use", ep.CodeOf(err), ep.Conflict)

	t.Run("order", func(t *testing.T) {
		const n = 500
		go func() {
			for i := 0; i < n && caller.Wait(ctx) == nil; i++ {
				_ = caller.Send(data(fmt.Sprint(i)))
			}
		}()
		for i := range n {
			expect(t, server, data(fmt.Sprint(i)))
		}
	})
	t.Run("window", func(t *testing.T) {
		for range 4 {
			cotaltest.OK(t, server.Send(data("x")))
		}
		equal(t, "a fifth frame", ep.CodeOf(server.Send(data("y"))), ep.ResourceExhausted)
		server.SendOrDrop(make([]byte, 100_000))
		expect(t, caller, data("x"), data("x"), data("x"), data("x"), session.Frame{Kind: session.Drop, Bytes: 100_000})
		cotaltest.OK(t, server.Wait(ctx))
		server.SendOrDrop([]byte("resumed"))
		expect(t, caller, data("resumed"))
	})
	t.Run("bad frame", func(t *testing.T) {
		equal(t, "sending one", ep.CodeOf(caller.Send(session.Frame{Kind: session.Resize})), ep.BadRequest)
		for _, payload := range []string{"junk", `{"k":"resize","cols":0,"rows":0}`, `{"k":"end","reason":"bored"}`} {
			cotaltest.OK(t, caller.Wait(ctx))
			caller.SendRaw(payload)
		}
		cotaltest.OK(t, caller.Wait(ctx))
		resize := session.Frame{Kind: session.Resize, Cols: 80, Rows: 24}
		cotaltest.OK(t, caller.Send(resize))
		expect(t, server, resize)
	})

	equal(t, "the plane, before the end", caller.PlaneReason(ctx), "")
	cotaltest.OK(t, server.End(ctx, wire.EndProcessExit))
	expect(t, caller, end(wire.EndProcessExit))
	cotaltest.OK(t, caller.Close(ctx))
	_, err = caller.Receive(ctx)
	equal(t, "after the end", err == io.EOF, true)
	equal(t, "sending after the end", ep.CodeOf(caller.Send(data("x"))), ep.FailedPrecondition)
	equal(t, "the plane", caller.PlaneReason(ctx), wire.EndClosed)
}

// TestEndFrameIsAdvice sends only an end frame. The receiver must then ask the plane to revoke the session.
func TestEndFrameIsAdvice(t *testing.T) {
	r := newRig(t, newSpace(t), "ann")
	for from := range 2 {
		var sides [2]*session.Session
		sides[0], sides[1] = r.open(r.grant("open", nil))
		sides[from].SendRaw(`{"k":"end","reason":"closed"}`)
		expect(t, sides[1-from], end(wire.EndClosed))
		expect(t, sides[from], end(wire.EndClosed)) // the sender is evicted, and asks the plane why
		equal(t, "the plane", sides[from].PlaneReason(t.Context()), wire.EndClosed)
	}
}

func TestEveryEndHasItsReason(t *testing.T) {
	s := newSpace(t)
	for name, c := range map[string]struct {
		seconds int
		cause   func(r *rig, target string)
		want    string
	}{
		"expiry":   {5, func(*rig, string) {}, wire.EndExpired},
		"despawn":  {0, func(r *rig, target string) { cotaltest.OK(r.t, r.Retire(target)) }, wire.EndTargetDespawn},
		"takeover": {0, func(r *rig, _ string) { r.TakeoverInstance(r.endpoint.Name, "") }, wire.EndManagerRestart},
		"stop":     {0, func(r *rig, _ string) { r.server.Close() }, wire.EndManagerRestart},
		"leave":    {0, func(r *rig, _ string) { r.caller.Close() }, wire.EndClosed},
		"retire":   {0, func(r *rig, _ string) { cotaltest.OK(r.t, r.Retire(r.caller.Self().ID)) }, wire.EndClosed},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			r, target := newRig(t, s, name), s.Agent(name+"_target", nil).Self()
			caller, server := r.open(r.grant("attach", map[string]int{"Seconds": c.seconds}, cotal.Target(ep.Any, target.Target())))
			c.cause(r, target.ID)
			expect(t, caller, end(c.want))
			expect(t, server, end(c.want))
		})
	}
}
