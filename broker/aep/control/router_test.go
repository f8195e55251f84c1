//go:build integration

package control_test

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/aep/control"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/aep"
)

const patience = natstest.Patience

var cancels = control.Declared{Agent: "bot", Control: []byte(`{"accepts":["control.cancel"]}`)}

type rig struct {
	*aeptest.Space
	a, b *aeptest.Instance
}

func TestRouter(t *testing.T) {
	r := rig{Space: aeptest.New(t, aeptest.Options{})}
	r.Add("mortal", "emitter", "emits: [{}]")
	r.Add("crowd", "emitter", "emits: [{}]")
	r.a, r.b = r.Serve(), r.Serve()
	for name, test := range map[string]func(*testing.T){
		"named owner": r.namedOwner, "claim on its way": r.claimOnItsWay, "native target": r.nativeTarget, "native sender": r.nativeSender,
		"slow link": r.slowLink, "dead instance": r.deadInstance, "many sessions": r.manySessions, "heartbeat": r.heartbeat,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t)
		})
	}
}

func command(t *testing.T, kind, id, session string) *aep.Event {
	t.Helper()
	e, err := aep.New(aep.Event{Type: kind, ID: id, Session: session, Time: "2026-07-03T10:15:04Z", Source: "aep://phone", Agent: "phone"})
	natstest.OK(t, err)
	return e
}

func link(t *testing.T, at *aeptest.Instance, login string, sessions ...string) *control.Link {
	l := at.Router.Link(at.Login(login), cancels)
	t.Cleanup(l.Close)
	for _, session := range sessions {
		l.Claim(session)
	}
	return l
}

// router starts a second router on an instance.
func router(t *testing.T, at *aeptest.Instance, c control.Config) *control.Router {
	c.Space, c.Conn, c.Log = at.Space, cmp.Or(c.Conn, at.Relay), at.Log
	r, err := control.New(c)
	natstest.OK(t, err)
	t.Cleanup(r.Close)
	return r
}

func (r rig) awaitClaims(t *testing.T, at *control.Router, prefix string, want int) {
	t.Helper()
	viewer := r.a.Login("viewer")
	aeptest.Eventually(t, fmt.Sprint(want, " claims on ", prefix), func() bool {
		got := 0
		for _, c := range at.Roster(viewer) {
			if strings.HasPrefix(c.Session, prefix) {
				got++
			}
		}
		return got == want
	})
}

func wantCommand(t *testing.T, l *control.Link, id string) {
	t.Helper()
	select {
	case e := <-l.Commands():
		if e == nil || e.ID != id || e.By != "all" {
			t.Fatalf("got %v, want the command %s", e, id)
		}
	case <-time.After(patience):
		t.Fatalf("the command %s does not come", id)
	}
}

func (r rig) namedOwner(t *testing.T) {
	mine, other := link(t, r.a, "coder", "shared"), link(t, r.a, "deployer", "shared")
	send := func(id, owner string) error {
		return r.a.Router.Send(t.Context(), r.a.Login("all"), command(t, "control.cancel", id, "shared"), owner)
	}
	for owner, want := range map[string]string{"": control.Ambiguous, "nobody": control.NoRoute, "*": control.Unauthorized} {
		if refusal, _ := errors.AsType[*control.Refusal](send("refused", owner)); refusal == nil || refusal.Code != want {
			t.Errorf("owner %q: got %v, want %s", owner, refusal, want)
		}
	}
	natstest.OK(t, send("first", "coder"))
	wantCommand(t, mine, "first")
	mine.Close()
	natstest.OK(t, send("second", ""))
	wantCommand(t, other, "second")
}

func (r rig) claimOnItsWay(t *testing.T) {
	waiting, l := router(t, r.b, control.Config{Grace: patience}), link(t, r.a, "coder")
	waiting.EndSettling()
	time.AfterFunc(20*time.Millisecond, func() { l.Claim("travelling") })
	natstest.OK(t, waiting.Send(t.Context(), r.b.Login("all"), command(t, "control.cancel", "c", "travelling"), ""))
	wantCommand(t, l, "c")
}

func (r rig) nativeTarget(t *testing.T) {
	conn := r.Dial("emitter", "", map[string]any{"party": "native", "emits": []any{map[string]any{}}})
	commands, err := conn.SubscribeSync("aep.main.ev.meta.native.*.*.control.>")
	natstest.OK(t, err)
	for _, body := range []string{`{"session":"native","control":{"accepts":["control.cancel"]}}`, `{"stream":"x","seq":1}`, ``, `[`} {
		natstest.OK(t, conn.Publish("aep.main.claim.native.main", []byte(body)))
	}
	r.awaitClaims(t, r.b.Router, "native", 1)
	cancel := command(t, "control.cancel", "c", "native")
	natstest.OK(t, r.b.Router.Send(t.Context(), r.b.Login("all"), cancel, ""))
	m, err := commands.NextMsg(patience)
	if natstest.OK(t, err); m.Header.Get("Aep-Link") != "main" || string(m.Data) != string(cancel.Bytes()) {
		t.Errorf("got %v and %s", m.Header, m.Data)
	}
}

// nativeSender stores commands that name no link. To show that a command is not delivered, the test waits for a later one.
func (r rig) nativeSender(t *testing.T) {
	store := func(kind, id, session string) {
		_, err := r.b.Log.Send(t.Context(), r.b.Login("all"), command(t, kind, id, session), eventlog.Target{Owner: "coder"})
		natstest.OK(t, err)
	}
	store("control.cancel", "too early", "unnamed")
	first := link(t, r.a, "coder", "unnamed", "only-first")
	store("x.cotalctl.control.rule.add", "a rule", "unnamed")
	store("control.cancel", "one claimant", "unnamed")
	wantCommand(t, first, "one claimant")

	second := link(t, r.b, "coder", "unnamed", "only-second")
	r.awaitClaims(t, r.a.Router, "unnamed", 2)
	r.awaitClaims(t, r.b.Router, "unnamed", 2)
	store("control.cancel", "two claimants", "unnamed")
	store("control.cancel", "to first", "only-first")
	store("control.cancel", "to second", "only-second")
	wantCommand(t, first, "to first")
	wantCommand(t, second, "to second")
}

func (r rig) slowLink(t *testing.T) {
	slow, other := link(t, r.a, "coder", "slow"), link(t, r.a, "coder", "beside-slow")
	large := *command(t, "control.cancel", "c", "slow")
	large.Subject = strings.Repeat("x", 900<<10)
	e, err := aep.New(large)
	natstest.OK(t, err)
	for range 11 {
		natstest.OK(t, r.a.Router.Send(t.Context(), r.a.Login("all"), e, ""))
	}
	natstest.OK(t, r.a.Router.Send(t.Context(), r.a.Login("all"), command(t, "control.cancel", "c", "beside-slow"), ""))
	wantCommand(t, other, "c")
	r.awaitClaims(t, r.a.Router, "slow", 0)
	for range slow.Commands() {
	}
}

func (r rig) deadInstance(t *testing.T) {
	const beat = 50 * time.Millisecond
	relay, login := r.Dial("relay", "main", nil), r.a.Login("mortal")
	dying := router(t, r.a, control.Config{Conn: relay, Beat: beat})
	dying.Link(login, cancels).Claim("mortal")
	late := router(t, r.b, control.Config{Beat: beat})
	r.awaitClaims(t, late, "mortal", 1)
	relay.Close() // like a kill: no claim is withdrawn
	login.Conn().Close()
	r.awaitClaims(t, late, "mortal", 0)
}

func (r rig) manySessions(t *testing.T) {
	l := link(t, r.a, "deployer", "many-busy", "many-idle")
	for i := range control.MaxSessions {
		l.Claim(fmt.Sprint("many-", i))
		l.Claim("many-busy")
	}
	r.awaitClaims(t, r.b.Router, "many-", control.MaxSessions)
	r.awaitClaims(t, r.b.Router, "many-idle", 0)
	r.awaitClaims(t, r.b.Router, "many-busy", 1)
	l.Close()
	r.awaitClaims(t, r.b.Router, "many-", 0)
}

// heartbeat checks that all links of a login share one heartbeat message.
func (r rig) heartbeat(t *testing.T) {
	messages := make(chan *nats.Msg, 4096)
	sub, err := r.b.Relay.ChanSubscribe("aep.main.claim.crowd.*", messages)
	natstest.OK(t, err)
	defer sub.Unsubscribe()
	natstest.OK(t, r.b.Relay.Flush())
	at, login := router(t, r.a, control.Config{Beat: 20 * time.Millisecond}), r.a.Login("crowd")
	for i := range 50 {
		at.Link(login, control.Declared{}).Claim(fmt.Sprint("crowd-", i))
	}
	for beats := 0; beats < 3; { // wait for three in a row, because parallel tests start routers that ask for all claims
		select {
		case m := <-messages:
			if beats++; !strings.Contains(string(m.Data), `"since"`) {
				beats = 0
			}
		case <-time.After(patience):
			t.Fatal("no heartbeat")
		}
	}
}
