//go:build integration

package session_test

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/cotal/session"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
)

const plainWindow = 4

// plainCaller knows the frames of the specification, and no flow header.
type plainCaller struct {
	t       *testing.T
	nc      *nats.Conn
	subject string
	heard   *nats.Subscription
}

// openPlain returns the caller, and a function that waits for the serving side.
func (r *rig) openPlain() (plainCaller, func() *session.Session) {
	t := r.t
	def := definition
	def.Endpoint = r.endpoint.Name
	text := r.Activate(r.caller.Self().Principal().Actor+"_plain", map[string]any{"capabilities": []any{cotaltest.Grant(def)}})
	r.endpoint = cotaltest.Must(r.Connect(text).Endpoint(t.Context(), def.Endpoint))(t)
	g := r.grant("open", map[string]int{"Window": plainWindow})
	var server *session.Session
	accepted := make(chan error, 1)
	go func() {
		var err error
		server, err = (<-r.offers).Accept(t.Context())
		accepted <- err
	}()
	file := cotaltest.Must(creds.Parse(text))(t)
	var bearer exchange.Bearer
	cotaltest.OK(t, exchange.Client{URL: file.Plane}.Call(t.Context(), exchange.Prover{User: file.Users[0], Now: time.Now}, "/v1/session/open", g, &bearer))
	_, login := bearer.Login()
	nc := cotaltest.Must(nats.Connect(r.URL, append(login, nats.Timeout(natstest.Patience), nats.NoReconnect())...))(t)
	t.Cleanup(nc.Close)
	send, hear := cotaltest.Must(g.Claims())(t).Subjects()
	return plainCaller{t, nc, send, cotaltest.Must(nc.SubscribeSync(hear))(t)}, func() *session.Session {
		cotaltest.OK(t, <-accepted)
		return server
	}
}

func (c plainCaller) send(f session.Frame) {
	cotaltest.OK(c.t, c.nc.Publish(c.subject, cotaltest.Must(json.Marshal(f))(c.t)))
}

// expect also fails for an empty message.
func (c plainCaller) expect(want session.Frame) {
	c.t.Helper()
	var got session.Frame
	cotaltest.OK(c.t, json.Unmarshal(cotaltest.Must(c.heard.NextMsg(natstest.Patience))(c.t).Data, &got))
	equal(c.t, "the caller's next frame", got, want)
}

func TestPlainSession(t *testing.T) {
	t.Parallel()
	rig := newRig(t, newSpace(t), "ann")
	caller, accept := rig.openPlain()
	server := accept() // the caller is silent for several beats
	for i := range 10 * plainWindow {
		cotaltest.OK(t, server.Wait(t.Context()))
		cotaltest.OK(t, server.Send(data(fmt.Sprint(i))))
	}
	for i := range 10 * plainWindow {
		caller.expect(data(fmt.Sprint(i)))
	}
	for round := range 10 {
		for i := range plainWindow {
			caller.send(data(fmt.Sprint(round, i)))
		}
		for i := range plainWindow {
			expect(t, server, data(fmt.Sprint(round, i)))
		}
	}
	cotaltest.OK(t, server.Wait(t.Context()))
	cotaltest.OK(t, server.Send(data("last")))
	caller.expect(data("last"))
	caller.send(end(wire.EndClosed))
	expect(t, server, end(wire.EndClosed))
	cotaltest.Await(t, "the eviction of the caller", caller.nc.IsClosed)

	caller, accept = rig.openPlain()
	server = accept()
	for i := range 100 * plainWindow {
		caller.send(data(fmt.Sprint(i)))
	}
	for i := range plainWindow { // the start of a burst is not lost with its rest
		expect(t, server, data(fmt.Sprint(i)))
	}
}
