//go:build integration

package socket_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/broker/aep/endpoint"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

const buffer = 5

// rig is a space with two instances. Requests without a token get the login "all" at a.
type rig struct {
	*aeptest.Space
	a, b *aeptest.Instance
}

func TestSocket(t *testing.T) {
	r := rig{Space: aeptest.New(t, aeptest.Options{})}
	r.Add("narrow", "consumer", "views: [{party: deployer}]")
	r.Add("terse", "emitter", "emits: [{capture: metadata}]")
	r.a = r.Serve(func(c *aeptest.Config) { c.Replay, c.Anonymous = buffer, "all" })
	r.b = r.Serve(func(c *aeptest.Config) { c.Replay, c.SocketLimits.Subscriptions = buffer, 2 })
	for name, test := range map[string]func(*testing.T){
		"handshake": r.handshake, "hello": r.hello, "refused hello": r.refusedHello, "unknown frames": r.unknownFrames,
		"refused subscriptions": r.refusedSubscriptions, "multiplexing": r.multiplexing, "ceiling": r.ceiling, "resume": r.resume,
		"refused events": r.refusedEvents, "order": r.order, "sparse": r.sparse,
		"round trip": r.roundTrip, "refused commands": r.refusedCommands, "two claimants": r.twoClaimants, "roster": r.roster,
		"anonymous": r.anonymous, "routed": r.routed, "haste": r.haste,
		"revocation": r.revocation, "stop": r.stop, "limits": r.limits, "liveness": r.liveness, "stall": r.stall,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			test(t)
		})
	}
}

func (r rig) handshake(t *testing.T) {
	const foreign = "https://elsewhere.example"
	for _, c := range []struct {
		at     *aeptest.Instance
		query  string
		header http.Header
		want   int
	}{
		{r.b, "", http.Header{"Authorization": {"Bearer " + r.Token("viewer")}}, 101},
		{r.b, "?access_token=" + r.Token("viewer"), http.Header{"Origin": {foreign}}, 101},
		{r.b, "", nil, 401},
		{r.a, "?access_token=wrong", nil, 401},
		{r.a, "", nil, 101},
		{r.a, "", http.Header{"Origin": {foreign}}, 403},
	} {
		ws, got := tryDial(c.at, c.query, c.header)
		if got != c.want {
			t.Errorf("Origin %q, with a query %t: status %d, want %d", c.header.Get("Origin"), c.query != "", got, c.want)
		}
		if ws != nil {
			ws.CloseNow()
		}
	}
}

func (r rig) hello(t *testing.T) {
	capabilities, _ := json.Marshal(endpoint.Capabilities(buffer))
	c := dial(t, r.a, r.Token("all"))
	c.sendAndWant(`{"type":"hello","versions":["2.0","0.1"],"role":"both","identity":{"agent":"a","card":null},"new":1,
		"capabilities":{"telepathy":{"x":1},"control":7,"emits":null}}`,
		`{"type":"hello","versions":["0.1"],"role":"both","capabilities":`+string(capabilities)+
			`,"identity":{"agent":"cotalctl","instance":"`+r.a.Router.Instance()+`"}}`)
	c.sync()
}

func (c *client) sendAndWant(message, want string) {
	c.t.Helper()
	c.send(message)
	c.want(want)
}

func (r rig) refusedHello(t *testing.T) {
	const required = `{"type":"error","code":"hello-required"}`
	const unsupported = `{"type":"error","code":"version-unsupported","versions":["0.1"]}`
	for first, want := range map[string]string{
		`{"type":"subscribe","id":"s"}`: required,
		`{"type":"unknown"}`:            required,
		`hello`:                         required,
		event("unwelcome", 0):           required,
		hello("collector", ""):          required,
		`{"type":"hello","versions":["0.1"],"role":"emitter"}`:  required,
		`{"type":"hello","versions":["9.9"],"role":"consumer"}`: unsupported,
		`{"type":"hello","versions":"0.1","role":"consumer"}`:   unsupported,
	} {
		c := dial(t, r.a, r.Token("all"))
		c.send(first, hello("both", ""), event("unwelcome", 1))
		c.want(want)
		c.wantClose(websocket.StatusProtocolError)
	}
	c := dial(t, r.a, r.Token("all"))
	c.sendAndWant(hello("emitter", `"emits":["`+strings.Repeat("x", 5000)+`"]`), `{"code":"limit-exceeded"}`)

	c = open(t, r.a, r.Token("all"), "both", "")
	c.sync(event("unwelcome", 2))
	c.subscribe("s", "unwelcome", `,"from":[{"session":"unwelcome","epoch":0,"seq":-1}]`)
	c.wantBytes(event("unwelcome", 2))
}

func (r rig) unknownFrames(t *testing.T) {
	c := open(t, r.a, r.Token("all"), "both", "")
	c.sync(`{"type":"future","id":"x"}`, `{"type":"pong"}`, `{"type":"error"}`, `{"type":"closing"}`, hello("emitter", ""))
	c.subscribe("s", "none", `,"future":true`)
	natstest.OK(t, c.ws.Write(t.Context(), websocket.MessageBinary, []byte(event("binary", 0))))
	c.want(`{"type":"error","code":"binary-unsupported"}`, `{"type":"closing","delivered":[]}`)
	c.wantClose(websocket.StatusUnsupportedData)
}

func (r rig) refusedSubscriptions(t *testing.T) {
	c := open(t, r.b, r.Token("all"), "both", "")
	c.subscribe("s", "survivor", "")
	many := strings.Repeat(`{"session":"s","epoch":0,"seq":0},`, 1000)
	for rest, code := range map[string]string{
		`"filter":{"seq":1}`:                           "invalid-filter",
		`"filter":{"Not-A-Name":1}`:                    "invalid-filter",
		`"filter":null`:                                "invalid-filter",
		`"filter":[]`:                                  "invalid-filter",
		`"filter":{"agent":"a"},"filter":{}`:           "invalid-filter",
		`"from":"some"`:                                "invalid-filter",
		`"from":[{"seq":1}]`:                           "invalid-filter",
		`"capture":"most"`:                             "invalid-filter",
		`"live":"maybe"`:                               "invalid-filter",
		`"from":[` + many + `{"session":"s","seq":0}]`: "limit-exceeded",
	} {
		c.sendAndWant(`{"type":"subscribe","id":"s",`+rest+`}`, `{"type":"error","id":"s","code":"`+code+`"}`)
	}
	c.sendAndWant(`{"type":"subscribe"}`, `{"type":"error","id":null,"code":"invalid-filter"}`)
	c.sendAndWant(`{"type":"roster"}`, `{"type":"error","id":null,"code":"invalid-filter"}`)
	c.subscribe("second", "none", "")
	c.sendAndWant(`{"type":"subscribe","id":"third"}`, `{"id":"third","code":"limit-exceeded","detail":"a socket may have at most 2 subscriptions"}`)
	c.send(event("survivor", 0))
	c.wantBytes(event("survivor", 0))

	for _, c := range []*client{open(t, r.b, r.Token("all"), "emitter", ""), open(t, r.b, r.Token("coder"), "both", "")} {
		c.sendAndWant(`{"type":"subscribe","id":"s"}`, `{"type":"error","id":"s","code":"unauthorized"}`)
		c.sendAndWant(`{"type":"roster","id":"r"}`, `{"type":"error","id":"r","code":"unauthorized"}`)
		c.sync()
	}
}

func (r rig) multiplexing(t *testing.T) {
	emitter, c := open(t, r.a, r.Token("coder"), "emitter", ""), open(t, r.b, r.Token("viewer"), "consumer", "")
	c.subscribe("1", "mux-1", "")
	c.subscribe("2", "mux-2", "")
	for _, session := range []string{"mux-1", "mux-2"} {
		emitter.send(event(session, 0))
		c.wantBytes(event(session, 0))
	}
	c.subscribe("1", "mux-3", "") // replacing a subscription works even at the limit
	for seq := range 200 {
		emitter.send(event("mux-2", seq+1))
	}
	c.send(`{"type":"unsubscribe","id":"2"}`)
	for c.next() != `{"type":"unsubscribed","id":"2"}` {
	}
	emitter.sync(event("mux-1", 1), event("mux-2", 201), event("mux-3", 0))
	c.wantBytes(event("mux-3", 0))
	c.sendAndWant(`{"type":"unsubscribe","id":"2"}`, `{"type":"unsubscribed","id":"2"}`)
}

func (r rig) ceiling(t *testing.T) {
	full := event("ceiling", 0, `"capture":"full"`, `"data":{"message":"private"}`)
	open(t, r.a, r.Token("coder"), "emitter", "").sync(full)
	for _, c := range []struct{ login, asks, want string }{
		{"all", `null`, "full"}, {"all", `"full"`, "full"}, {"all", `"redacted"`, "metadata"}, {"all", `"none"`, "none"},
		{"viewer", `"full"`, "metadata"},
	} {
		consumer := open(t, r.b, r.Token(c.login), "consumer", "")
		consumer.subscribe("s", "ceiling", `,"from":[{"session":"ceiling","seq":-1}],"capture":`+c.asks)
		got := consumer.next()
		if consumer.match(`{"capture":"`+c.want+`"}`, got); strings.Contains(got, "private") != (c.want == "full") {
			t.Errorf("%v: got %s", c, got)
		}
	}
}

func (r rig) resume(t *testing.T) {
	emitter := open(t, r.a, r.Token("coder"), "emitter", "")
	for _, seq := range []int{0, 1, 2, 3, 4, 7, 4, 9} { // the sequence has gaps and a redelivery
		emitter.sync(event("resume", seq))
	}
	held := []string{event("resume", 2), event("resume", 3), event("resume", 4), event("resume", 7), event("resume", 9)}
	const exhausted = `{"type":"replay-exhausted","sub":"s","session":"resume","earliest":{"epoch":0,"seq":2}}`
	c := open(t, r.b, r.Token("viewer"), "consumer", "")
	for from, want := range map[string][]string{
		`[{"session":"resume","epoch":0,"seq":5}]`: held[3:],
		`[{"session":"resume","epoch":0,"seq":1}]`: held,
		`[{"session":"resume","epoch":0,"seq":0}]`: append([]string{exhausted}, held...),
		`[]`:    nil,
		`"all"`: held,
	} {
		c.subscribe("s", "resume", `,"live":false,"from":`+from)
		c.wantBytes(want...)
		c.wantBytes(`{"type":"replay-complete","sub":"s"}`)
	}
	c.subscribe("s", "resume", `,"from":[{"session":"resume","epoch":0,"seq":7}]`)
	emitter.send(event("resume", 9), event("resume", 10))
	c.wantBytes(event("resume", 9), event("resume", 9), event("resume", 10))
}

func (r rig) refusedEvents(t *testing.T) {
	open(t, r.a, r.Token("coder"), "emitter", "").sync(event("taken", 0))
	c, watcher := open(t, r.a, r.Token("terse"), "emitter", ""), open(t, r.b, r.Token("all"), "consumer", "")
	watcher.subscribe("s", "mixed", "")
	padded := func(seq, size int) string { return event("mixed", seq, `"subject":"`+strings.Repeat("x", size)+`"`) }
	c.send(event("mixed", 0), event("mixed", 1, `"capture":"full"`), event("mixed", 2), event("taken", 1), event("mixed", 3, `"run":null`),
		event("mixed", 4, `"seq":5`), `[`, ``, `{"id":"typeless"}`, padded(5, 2<<20), padded(6, 500<<10), event("mixed", 7))
	c.want(`{"cause":"mixed-1","code":"unauthorized"}`, `{"cause":"taken-1","code":"unauthorized"}`,
		`{"cause":"mixed-3","code":"invalid-event"}`, `{"cause":"mixed-4","code":"invalid-event"}`,
		`{"code":"invalid-event"}`, `{"code":"invalid-event"}`, `{"cause":"typeless","code":"invalid-event"}`,
		`{"type":"error","cause":"mixed-5","code":"too-large"}`)
	watcher.wantBytes(event("mixed", 0), event("mixed", 2), padded(6, 500<<10), event("mixed", 7))
	for seq := range 20 { // more large messages than a party has slots
		c.send(padded(8+seq, 20<<10))
	}
	c.sync()
}

func (r rig) order(t *testing.T) {
	emitter, c := open(t, r.a, r.Token("coder"), "emitter", ""), open(t, r.b, r.Token("viewer"), "consumer", "")
	c.subscribe("s", "order", "")
	var events []string
	for seq := range 1000 {
		events = append(events, event("order", seq, fmt.Sprintf(`"subject":"<é%d>"`, seq)))
	}
	emitter.send(events...)
	emitter.ws.Close(websocket.StatusNormalClosure, "") // events sent before the close are still stored
	c.wantBytes(events...)
}

// sparse tests subscriptions that match few events, and so wait in Cursor.Skip.
func (r rig) sparse(t *testing.T) {
	const sessions, rounds = 10, 20
	emitter := open(t, r.a, r.Token("coder"), "emitter", "")
	var consumers []*client
	for i := range sessions {
		consumers = append(consumers, open(t, r.b, r.Token("reader"), "consumer", ""))
		consumers[i].subscribe("s", fmt.Sprint("sparse-", i), "")
	}
	for n := range sessions * rounds {
		emitter.sync(event(fmt.Sprint("sparse-", n%sessions), n/sessions))
	}
	for n := range sessions * rounds {
		consumers[n%sessions].wantBytes(event(fmt.Sprint("sparse-", n%sessions), n/sessions))
	}
}
