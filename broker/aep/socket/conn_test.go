//go:build integration

package socket_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/socket"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

func (r rig) serve(limits socket.Limits) *aeptest.Instance {
	return r.Serve(func(c *aeptest.Config) { c.SocketLimits = limits })
}

func (r rig) revocation(t *testing.T) {
	token := r.Add("leaver", "controller", "emits: [{}], views: [{}], commands: [{verbs: [cancel]}]")
	c, watcher := open(t, r.a, token, "both", cancels), open(t, r.b, r.Token("viewer"), "consumer", "")
	c.subscribe("s", "revoked", "")
	c.send(event("revoked", 4, `"epoch":2`))
	c.want(`{"id":"revoked-4"}`)
	watcher.awaitClaims("revoked", 1)
	// At this router no claim lapses, so one that disappears was withdrawn.
	router := natstest.Must(control.New(control.Config{Space: aeptest.Name, Conn: r.b.Relay, Log: r.b.Log, Beat: time.Hour}))(t)
	defer router.Close()
	viewer := r.b.Login("viewer")
	claimed := func() bool {
		return slices.ContainsFunc(router.Roster(viewer), func(c control.Claim) bool { return c.Session == "revoked" })
	}
	natstest.Until(t, "the claim", claimed)

	r.Revoke("leaver")
	revoked := time.Now()
	c.want(`{"type":"closing","reason":"the login has ended","delivered":[{"sub":"s","session":"revoked","epoch":2,"seq":4}]}`)
	c.wantClose(websocket.StatusPolicyViolation)
	if tier.Long && time.Since(revoked) > 3*time.Second {
		t.Errorf("closed after %s", time.Since(revoked))
	}
	if _, status := tryDial(r.a, "?access_token="+token, nil); status != 401 {
		t.Errorf("the token gets status %d", status)
	}
	watcher.awaitClaims("revoked", 0)
	natstest.Until(t, "the withdrawal of the claim", func() bool { return !claimed() })
}

func (r rig) stop(t *testing.T) {
	at := r.Serve()
	c, watcher := open(t, at, r.Token("all"), "both", cancels), open(t, r.b, r.Token("viewer"), "consumer", "")
	c.subscribe("s", "stopped", "")
	c.send(event("stopped", 3), event("stopped", 1)) // backfill does not lower the position
	c.want(`{"seq":3}`, `{"seq":1}`)
	watcher.awaitClaims("stopped", 1)
	go at.Stop()
	c.wantBytes(`{"type":"closing","reason":"the instance is stopping","delivered":[{"sub":"s","session":"stopped","epoch":0,"seq":3}],` +
		`"handled":"stopped-1"}`)
	c.wantClose(websocket.StatusGoingAway)
	watcher.awaitClaims("stopped", 0)
}

func (r rig) limits(t *testing.T) {
	at := r.serve(socket.Limits{Sockets: 3, PartySockets: 2})
	wantStatus := func(login string, want int) {
		t.Helper()
		if _, got := tryDial(at, "?access_token="+r.Token(login), nil); got != want {
			t.Fatalf("%s gets status %d, want %d", login, got, want)
		}
	}
	first := open(t, at, r.Token("viewer"), "consumer", "")
	open(t, at, r.Token("viewer"), "consumer", "")
	wantStatus("viewer", 429)
	other := open(t, at, r.Token("reader"), "consumer", "")
	wantStatus("reader", 429)

	for i := range 4 {
		first.subscribe(fmt.Sprint(i), "none", "")
	}
	first.sendAndWant(`{"type":"subscribe","id":"s"}`, `{"code":"limit-exceeded"}`)
	other.subscribe("s", "none", "")
	first.ws.CloseNow()
	aeptest.Eventually(t, "a free place", func() bool { return at.Sockets.Open() == 2 })
	open(t, at, r.Token("viewer"), "consumer", "").subscribe("s", "none", "")
}

func (r rig) liveness(t *testing.T) {
	at := r.serve(socket.Limits{Hello: 3 * time.Second, Ping: time.Second})
	mute, silent := dial(t, at, r.Token("viewer")), open(t, at, r.Token("viewer"), "consumer", "")
	lively := open(t, at, r.Token("viewer"), "consumer", "")
	for range 4 {
		ping, _ := lively.read()
		lively.match(`{"type":"ping"}`, ping)
		lively.send(strings.Replace(ping, "ping", "pong", 1))
	}
	lively.sync()
	mute.want(`{"type":"error","code":"hello-required"}`)
	mute.wantClose(websocket.StatusProtocolError)
	silent.want(`{"type":"closing","reason":"the client does not answer ping"}`)
	silent.wantClose(websocket.StatusPolicyViolation)
}

// stall tests a client that stops reading but keeps sending, so the ping timeout never fires.
func (r rig) stall(t *testing.T) {
	at := r.serve(socket.Limits{Ping: time.Second, Stall: 2 * time.Second})
	watcher := open(t, r.a, r.Token("viewer"), "consumer", "") // there it may be silent for more than a second
	emitter := open(t, r.a, r.Token("coder"), "emitter", "")
	c := open(t, at, r.Token("all"), "both", "")
	c.sync(event("stall-claim", 0))
	watcher.awaitClaims("stall-claim", 1)
	for i := range 40 { // together more than the kernel buffers
		c.subscribe(fmt.Sprint(i), "stall", "")
	}
	emitter.send(event("stall", 0, `"subject":"`+strings.Repeat("x", 900<<10)+`"`))
	aeptest.Eventually(t, "the end of the link", func() bool {
		c.send(`{"type":"pong"}`)
		return watcher.roster("stall-claim") == nil
	})
	for got := 0; ; got++ {
		if text := c.next(); strings.HasPrefix(text, `{"type":"closing"`) {
			c.match(`{"reason":"the client does not read"}`, text)
			if positions := members(t, text)["delivered"].([]any); len(positions) != got || got == 0 {
				t.Errorf("closing has %d positions after %d events", len(positions), got)
			}
			return
		}
	}
}

func TestBrokerAway(t *testing.T) {
	r := rig{Space: aeptest.New(t, aeptest.Options{})}
	r.a, r.b = r.Serve(), r.serve(socket.Limits{Patience: time.Millisecond})
	patient, hasty := open(t, r.a, r.Token("coder"), "emitter", cancels), open(t, r.b, r.Token("all"), "both", "")
	hasty.subscribe("s", "away", "")
	coder := r.a.Login("coder")
	r.StopServer(0)
	aeptest.Eventually(t, "the loss to show", func() bool { return !coder.Conn().IsConnected() })
	patient.send(event("away", 0))
	hasty.sendAndWant(event("lost", 0), `{"type":"error","cause":"lost-0","code":"unavailable"}`)
	r.StartServer(0)
	patient.sync()
	hasty.wantBytes(event("away", 0))
	hasty.awaitClaims("away", 1) // the first claim message was lost during the outage
}

// The target's claim lapses in the outage, after an attempt to store the command has had no answer.
func TestCommandInAnOutageIsNotRejected(t *testing.T) {
	t.Parallel()
	r := rig{Space: aeptest.New(t, aeptest.Options{})}
	r.a = r.Serve()
	r.b = r.Serve()
	open(t, r.a, r.Token("coder"), "emitter", cancels).sync(event("away", 0))
	sender := open(t, r.b, r.Token("on-call"), "consumer", "")
	sender.awaitClaims("away", 1)
	sender.wantRefusal("control.cancel", "c-absent", "absent", "no-route")
	r.StopServer(0)
	sender.wantRefusal("control.cancel", "c-away", "away", "unavailable")
	r.StartServer(0)
}
