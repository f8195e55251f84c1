//go:build integration

package endpoint_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/endpoint"
	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
)

func testPostHeaders(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	p := as(t, s, i, "all")
	var accepted []string
	for n, c := range []struct{ name, value, want string }{
		{"AEP-Version", "0.1", "202"},
		{"AEP-Version", "0.7", "202"},
		{"AEP-Version", "1.0", "426"},
		{"AEP-Version", "10.1", "426"},
		{"AEP-Version", "", "426"},
		{"Content-Type", "Application/JSON; charset=utf-8", "202"},
		{"Content-Type", "application/x-ndjson ;charset=UTF-8", "202"},
		{"Content-Type", "text/plain", "415 unsupported-media-type"},
		{"Content-Type", "application/jsonl", "415 unsupported-media-type"},
		{"Content-Type", "", "415 unsupported-media-type"},
		{"Content-Encoding", "gzip", "415 unsupported-media-type"},
	} {
		aeptest.Same(t, c.value+": "+c.want, c.value+": "+answerOf(p.post(event("headers", n)+"\r\n", c.name, c.value)))
		if c.want == "202" {
			accepted = append(accepted, event("headers", n))
		}
	}
	aeptest.Same(t, accepted, p.replay(after("headers", 0, -1)))
	body, _ := io.ReadAll(p.post("", "AEP-Version", "9.0").Body)
	aeptest.Same(t, `{"versions":["0.1"]}`+"\n", string(body))

	spaced := strings.Replace(event("spaces", 0, `"data":{"n": 1.0, "t":"\u00e9<"}`), ",", " , ", 1)
	p.emit(spaced)
	wantAnswer(t, p.post(strings.ReplaceAll(event("spaces", 1), ",", ",\r\n  "), "Content-Type", "application/json"), "202")
	aeptest.Same(t, []string{spaced, event("spaces", 1)}, p.replay(after("spaces", 0, -1)))
	for _, body := range []string{"", "[" + event("spaces", 2) + "]", event("spaces", 2) + "\n" + event("spaces", 3)} {
		wantAnswer(t, p.post(body, "Content-Type", "application/json"), "400 invalid-event")
	}
}

// unsequenced returns an event without a seq, as parties other than the session's owner send it.
func unsequenced(typ, source, session, subject string) string {
	return fmt.Sprintf(`{"aep":"0.1","id":"%s-%[3]s","type":%[1]q,"time":"2026-07-03T10:00:00Z","source":"aep://h/%[2]s","agent":"b",`+
		`"session":%[3]q,"subject":%[4]q}`, typ, source, session, subject)
}

func testRefusedBatches(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	s.Add("plain", "emitter", "emits: [{capture: metadata}]")
	p, all := as(t, s, i, "plain"), as(t, s, i, "all")
	as(t, s, i, "coder").emit(event("victim", 0))
	for _, c := range []struct{ name, line, want string }{
		{"no JSON", "{", "400 invalid-event"},
		{"doubled key", event("batch", 1, `"session":"other"`), "400 invalid-event"},
		{"doubled key in data", event("batch", 1, `"data":{"a":1,"a":2}`), "400 invalid-event"},
		{"null attribute", event("batch", 1, `"run":null`), "400 invalid-event"},
		{"no UTF-8", event("batch", 1, "\"run\":\"\xff\""), "400 invalid-event"},
		{"above the ceiling", event("batch", 1, `"capture":"full"`), "403 unauthorized"},
		{"forged source and id", event("victim", 1), "403 unauthorized"},
		{"command", unsequenced("control.cancel", "batch", "batch", "r"), "403 unauthorized"},
		{"vendor's command", unsequenced("x.acme.control.stop", "batch", "batch", "r"), "403 unauthorized"},
		{"too large", event("batch", 1, padding(1<<20)), "413 too-large"},
	} {
		body := event("batch", 0) + "\n\n" + c.line + "\n" + event("batch", 2)
		aeptest.Same(t, c.name+": "+c.want+" at 2", c.name+": "+answerOf(p.post(body)))
	}
	wantAnswer(t, as(t, s, i, "viewer").post(event("batch", 0)), "403 unauthorized at 0")
	aeptest.Same(t, nil, all.replay(after("batch", 0, -1)))

	ack := strings.Replace(event("batch", 1, `"cause":"c1"`), "progress.status", "control.accepted", 1)
	p.emit(event("batch", 0), "", ack, "")
	aeptest.Same(t, []string{event("batch", 0), ack}, all.replay(after("batch", 0, -1)))
	as(t, s, i, "coder").emit(event("victim", 1, `"run":"true"`))
	aeptest.Same(t, []string{event("victim", 0), event("victim", 1, `"run":"true"`)}, all.replay(after("victim", 0, -1)))
}

func testSizes(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	p := as(t, s, i, "all")
	largest := event("sizes", 0, padding(eventlog.MaxEventBytes-len(event("sizes", 0, padding(0)))))
	wantAnswer(t, p.post(strings.Replace(largest, "xx", "xxx", 1)), "413 too-large at 0")
	p.emit(largest)
	p.stream(after("sizes", 0, -1)).want(largest)

	const header = "Content-Length: 16777216\r\n\r\n"
	huge := strings.Repeat("\n", 16<<20)
	wantAnswer(t, responseOn(t, p.raw("POST /events", header)), "413 too-large")      // refused before the body is sent
	wantAnswer(t, responseOn(t, p.raw("POST /events", header+huge)), "413 too-large") // the client reads only after sending the body
	chunked := p.raw("POST /events", "Transfer-Encoding: chunked\r\n\r\n1000000\r\n"+huge+"\r\n")
	wantAnswer(t, responseOn(t, chunked), "413 too-large")
}

func testRouted(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	s.Add("watcher", "consumer", "views: [{party: coder}]")
	request := strings.Replace(event("routed", 0), "progress.status", "attention.requested", 1)
	as(t, s, i, "coder").emit(request)
	routed := unsequenced("attention.routed", "chat", "routed", "e0")
	as(t, s, i, "all").emit(routed)
	as(t, s, i, "deployer").emit(unsequenced("attention.routed", "not-a-router", "routed", "e0")) // goes to deployer's own session of that name
	wantAnswer(t, as(t, s, i, "on-call").post(unsequenced("attention.routed", "on-call", "routed", "e0")), "403 unauthorized at 0")
	aeptest.Same(t, []string{request, routed}, as(t, s, i, "watcher").replay(after("routed", 0, -1)))
}

func testSlowSenders(t *testing.T, s *aeptest.Space, _ *aeptest.Instance) {
	i := s.Serve(func(c *aeptest.Config) { c.HTTPLimits = endpoint.Limits{Body: 512 << 10, PartyHeld: 1 << 20} })
	defer i.Stop()
	coder := as(t, s, i, "coder")
	large := strings.Repeat("\n", 400<<10)
	var stalled []net.Conn
	eventually(t, "503 limit-exceeded", func() *http.Response {
		stalled = append(stalled, coder.raw("POST /events", "Content-Length: 500000\r\n\r\n"+large))
		return coder.post(large)
	})
	coder.emit(event("small", 0))
	wantAnswer(t, as(t, s, i, "deployer").post(large), "202")
	for _, conn := range stalled {
		conn.Close()
	}
	eventually(t, "202", func() *http.Response { return coder.post(large) })

	hasty := s.Serve(func(c *aeptest.Config) { c.HTTPLimits.ReadTimeout = 50 * time.Millisecond })
	defer hasty.Stop()
	wantAnswer(t, responseOn(t, as(t, s, hasty, "coder").raw("POST /events", "Content-Length: 9\r\n\r\n{")), "408 timeout")
}
