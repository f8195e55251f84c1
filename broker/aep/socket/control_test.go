//go:build integration

package socket_test

import (
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
)

func (c *client) wantRefusal(kind, id, session, code string) {
	c.t.Helper()
	c.sendAndWant(command(kind, id, session), `{"type":"error","cause":"`+id+`","code":"`+code+`","seq":null}`)
}

// wantHistory replays a session whole.
func (r rig) wantHistory(t *testing.T, session string, events ...string) {
	t.Helper()
	c := open(t, r.b, r.Token("all"), "consumer", "")
	c.subscribe("s", session, `,"live":0,"from":[{"session":"`+session+`","seq":-1}]`)
	c.wantBytes(events...)
	c.want(`{"type":"replay-complete"}`)
}

// roundTrip sends as the protocol's client libraries do: as a consumer that subscribes to acknowledgements.
func (r rig) roundTrip(t *testing.T) {
	target, sender := open(t, r.a, r.Token("coder"), "emitter", cancels), open(t, r.b, r.Token("on-call"), "consumer", "")
	sender.sendAndWant(`{"type":"subscribe","id":"acks","filter":{"type":["control.accepted","control.rejected"],"session":"trip"}}`,
		`{"type":"subscribed"}`)
	target.sync(event("trip", 0))
	sender.awaitClaims("trip", 1)
	cancel := command("control.cancel", "c-trip", "trip")
	ack := strings.Replace(event("trip", 1, `"cause":"c-trip"`), "progress.status", "control.accepted", 1)
	for range 2 { // both the retried command and the repeated acknowledgement are delivered
		sender.send(cancel)
		target.wantBytes(cancel)
		target.send(ack)
		sender.wantBytes(ack)
	}
	r.wantHistory(t, "trip", event("trip", 0), cancel, ack)
}

func (r rig) refusedCommands(t *testing.T) {
	target := open(t, r.a, r.Token("coder"), "emitter", cancels)
	target.sync(event("gated", 0))
	open(t, r.a, r.Token("coder"), "emitter", "").sync(event("deaf", 0))
	open(t, r.b, r.Token("viewer"), "consumer", "").awaitClaims("deaf", 1)
	for _, c := range []struct{ login, kind, session, code string }{
		{"all", "control.pause", "gated", "unsupported"},
		{"all", "x.acme.control.restart", "gated", "unsupported"},
		{"all", "control.explode", "gated", "unsupported"},
		{"all", "x.cotalctl.control.rule.add", "gated", "unsupported"},
		{"all", "control.cancel", "deaf", "unsupported"},
		{"all", "control.cancel", "absent", "no-route"},
		{"on-call", "control.pause", "gated", "unauthorized"},
		{"viewer", "control.cancel", "gated", "unauthorized"},
		{"coder", "control.cancel", "gated", "unauthorized"},
	} {
		open(t, r.b, r.Token(c.login), "both", "").wantRefusal(c.kind, "c-refused", c.session, c.code)
	}
	cancel := command("control.cancel", "c-gated", "gated")
	open(t, r.b, r.Token("on-call"), "consumer", "").sync(cancel)
	target.wantBytes(cancel)
	r.wantHistory(t, "gated", event("gated", 0), cancel)
}

func (r rig) twoClaimants(t *testing.T) {
	first, second := open(t, r.a, r.Token("coder"), "emitter", cancels), dial(t, r.b, r.Token("deployer"))
	first.sync(event("twice", 0))
	second.sendAndWant(strings.Replace(hello("emitter", cancels), "{", `{"sessions":["twice"],`, 1), `{"type":"hello"}`)
	atA, atB := open(t, r.a, r.Token("on-call"), "consumer", ""), open(t, r.b, r.Token("on-call"), "consumer", "")
	for _, sender := range []*client{atA, atB} {
		sender.awaitClaims("twice", 2)
		sender.wantRefusal("control.cancel", "c-early", "twice", "ambiguous")
	}
	first.sync()
	first.ws.Close(websocket.StatusNormalClosure, "")
	atB.awaitClaims("twice", 1)
	atB.sync(command("control.cancel", "c-twice", "twice"))
	second.wantBytes(command("control.cancel", "c-twice", "twice"))
}

// haste sends commands and a roster request just before the claims that they depend on, as happens when a client's sockets race.
func (r rig) haste(t *testing.T) {
	at := r.Serve(func(c *aeptest.Config) { c.SocketLimits.Lag = 1500 * time.Millisecond })
	first, second := open(t, at, r.Token("coder"), "emitter", cancels), open(t, at, r.Token("coder"), "emitter", cancels)
	watcher, sender := open(t, at, r.Token("viewer"), "consumer", ""), open(t, at, r.Token("on-call"), "consumer", "")
	first.sync(event("hasty", 0))
	watcher.send(`{"type":"roster","id":"r"}`)
	sender.send(command("control.cancel", "c-hasty", "hasty"))
	const lost = 200 // waiting separately for each command would take 50 s
	for range lost {
		sender.send(command("control.cancel", "c-lost", "absent"))
	}
	start := time.Now()
	second.send(event("hasty", 1))

	if roster := watcher.next(); strings.Count(roster, `"hasty"`) != 2 {
		t.Errorf("got %s, want two claims on hasty", roster)
	}
	sender.want(`{"cause":"c-hasty","code":"ambiguous"}`)
	for range lost {
		sender.want(`{"cause":"c-lost","code":"no-route"}`)
	}
	if took := time.Since(start); took > 30*time.Second {
		t.Errorf("%d commands without a route took %v", lost, took)
	}
}

func (r rig) roster(t *testing.T) {
	const declared = `"control":{"ack_window_ms":1e4,"accepts":["control.cancel"],"x":"<&>"},"emits":["session"]`
	open(t, r.a, r.Token("coder"), "emitter", declared).sync(event("listed", 0), event("listed", 1))
	bare := dial(t, r.b, r.Token("deployer"))
	bare.sendAndWant(`{"type":"hello","versions":["0.1"],"role":"emitter","identity":{"agent":"bare","sessions":["listed"]}}`, `{"type":"hello"}`)
	want := []string{`{"session":"listed","agent":"bot","instance":"h/1",` + declared + `}`, `{"session":"listed","agent":"bare"}`}

	late := r.Serve()
	for login, want := range map[string][]string{"viewer": want, "narrow": want[1:]} {
		c := open(t, late, r.Token(login), "consumer", "")
		c.awaitClaims("listed", len(want))
		aeptest.Equal(t, login, want, c.roster("listed"))
	}
	open(t, r.a, r.Token("all"), "consumer", "").sync(event("unlisted", 0))
	if got := open(t, r.a, r.Token("all"), "both", "").roster("unlisted"); got != nil {
		t.Errorf("a consumer claims %v", got)
	}
}

func (r rig) anonymous(t *testing.T) {
	anonymous, named := open(t, r.a, "", "both", cancels), open(t, r.b, r.Token("all"), "both", cancels)
	anonymous.sync(event("of-anonymous", 0))
	named.sync(event("of-named", 0))
	anonymous.wantRefusal("control.cancel", "c-from", "of-named", "unauthorized")
	named.awaitClaims("of-anonymous", 1)
	named.wantRefusal("control.cancel", "c-to", "of-anonymous", "unauthorized")
	named.send(command("control.cancel", "c-named", "of-named"))
	named.wantBytes(command("control.cancel", "c-named", "of-named"))
	anonymous.sync()
}

func (r rig) routed(t *testing.T) {
	request := strings.Replace(event("routed", 0), "progress.status", "attention.requested", 1)
	open(t, r.a, r.Token("coder"), "emitter", "").sync(request)
	routed := strings.Replace(command("attention.routed", "c-routed", "routed"), "{", `{"subject":"routed-0",`, 1)
	open(t, r.b, r.Token("viewer"), "consumer", "").sendAndWant(routed, `{"cause":"c-routed","code":"unauthorized"}`)
	c := open(t, r.b, r.Token("all"), "both", "")
	c.awaitClaims("routed", 1)
	if c.sync(routed); len(c.roster("routed")) != 1 {
		t.Error("attention.routed claims the session")
	}
	r.wantHistory(t, "routed", request, routed)
}
