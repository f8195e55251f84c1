//go:build integration

package endpoint_test

import (
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/endpoint"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
)

func testMessages(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	p := as(t, s, i, "all")
	live := p.stream(query("filter", `{"messages":true}`))
	const mark = `"messages":true`
	heartbeat := `{"aep":"0.1","id":"h","type":"agent.heartbeat","time":"2026-07-03T10:00:00Z","source":"aep://h/m","agent":"a",` + mark + `}`
	for _, c := range []struct{ line, fields string }{
		{event("m", 7, mark), "event: progress.status\nid: m:0:7"},
		{event("a:b c", 7, mark, `"epoch":3`), "event: progress.status\nid: a:b c:3:7"},
		{heartbeat, "event: agent.heartbeat"},
		{event("m\ndata: {}\n\nid: x", 7, mark), "event: progress.status"},
		{event("m\rid: x", 7, mark), "event: progress.status"},
		{event("m\x00", 7, mark), "event: progress.status"},
	} {
		p.emit(c.line)
		block := live.block()
		if block == ": ping" {
			block = live.block()
		}
		aeptest.Same(t, c.fields+"\ndata: "+c.line, block)
	}
}

func testRefusedStreams(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	p := as(t, s, i, "viewer")
	positions := func(n int) string {
		return query("from", "["+strings.Repeat(`{"session":"n","seq":0},`, n-1)+`{"session":"n","seq":0}]`)
	}
	for _, bad := range []string{
		"filter=", "filter=%7B", "filter=%zz", "filter={};a", "filter={}&filter={}", query("filter", `{"agent":"a","agent":"b"}`),
		"capture=most", "from=", "from=7", "from=[7]", query("from", `[{"session":"s"}]`), "live=perhaps", "cursor=-1", "cursor=1&from=all",
	} {
		aeptest.Same(t, bad+": 400 invalid-filter", bad+": "+answerOf(p.do("GET", "/stream?"+bad, nil)))
	}
	wantAnswer(t, p.do("GET", "/stream", nil, "Last-Event-ID", "7"), "400 invalid-filter")
	wantAnswer(t, p.do("GET", "/stream?"+positions(1001), nil), "400 limit-exceeded")
	wantAnswer(t, p.do("GET", "/stream?unknown=1&"+positions(1000), nil), "200")
	wantAnswer(t, as(t, s, i, "coder").do("GET", "/stream", nil), "403 unauthorized")
}

func testResume(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	p := as(t, s, i, "all")
	const session = "re:su me"
	next := event(session, 3, `"epoch":1`)
	p.emit(event(session, 0), event(session, 9), next, event(session, 5), event(session, 9), event("other", 0), event("other", 1))
	aeptest.Same(t, []string{event(session, 9), next}, p.replay("", "Last-Event-ID", session+":0:5"))
	aeptest.Same(t, nil, p.replay("", "Last-Event-ID", session+":1:3"))
	aeptest.Same(t, events("other", 1, 2), p.replay(after("other", 0, 0), "Last-Event-ID", session+":0:0"))
	both := query("from", `[{"session":"re:su me","epoch":0,"seq":9},{"session":"other","epoch":0,"seq":0}]`)
	live := p.stream(both)
	p.emit(event("other", 1), event("other", 2)) // a redelivery passes live (§5)
	live.want(next, event("other", 1), event("other", 1), event("other", 2))
	aeptest.Same(t, nil, p.replay("from=all&"+query("filter", `{"agent":"never"}`)))
}

func testCursor(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	p := as(t, s, i, "all")
	filter := query("filter", `{"cursor":true}`)
	cursorOf := func(r reader) string {
		defer r.body.Close()
		cursor, ok := strings.CutPrefix(r.next(), ": cursor ")
		if !ok {
			t.Fatalf("got %s, want a cursor", cursor)
		}
		return cursor
	}
	p.emit(event("before", 0, `"cursor":true`))
	cursor := cursorOf(p.stream(filter + "&cursor=now"))
	for _, session := range []string{"meanwhile", "later"} {
		p.emit(event(session, 0, `"cursor":true`))
		resumed := p.stream(filter + "&cursor=" + cursor)
		resumed.want(": cursor "+cursor, event(session, 0, `"cursor":true`))
		cursor = cursorOf(resumed)
	}
}

func testCeilings(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	at := func(seq int, capture, data string) string {
		return strings.TrimSuffix(event("ceilings", seq, `"capture":"`+capture+`"`), "}") + data + "}"
	}
	const text = `,"data":{"message":"words"}`
	as(t, s, i, "coder").emit(at(0, "full", text), at(1, "redacted", text))
	cut := []string{at(0, "metadata", `,"data":{}`), at(1, "metadata", `,"data":{}`)}
	for _, c := range []struct {
		login, query string
		want         []string
	}{
		{"all", "", []string{at(0, "full", text), at(1, "redacted", text)}},
		{"all", "capture=redacted", []string{cut[0], at(1, "redacted", text)}},
		{"all", "capture=metadata", cut},
		{"all", "capture=none", []string{at(0, "none", ""), at(1, "none", "")}},
		{"reader", "capture=full", []string{cut[0], at(1, "redacted", text)}},
		{"viewer", "", cut},
	} {
		aeptest.Same(t, c.want, as(t, s, i, c.login).replay(after("ceilings", 0, -1)+"&"+c.query))
	}
}

func testEviction(t *testing.T, s *aeptest.Space, _ *aeptest.Instance) {
	i := s.Serve(func(c *aeptest.Config) { c.Replay = 5 })
	defer i.Stop()
	s.Add("evicted", "controller", "emits: [{}], views: [{party: evicted}], commands: [{verbs: [cancel]}]")
	p := as(t, s, i, "evicted")
	p.emit(events("evict", 0, 20)...)
	held := events("evict", 15, 20)
	exhausted := append([]string{": replay-exhausted evict 0:15"}, held...)
	aeptest.Same(t, exhausted, p.replay(after("evict", 0, 0)))
	aeptest.Same(t, exhausted, p.replay("", "Last-Event-ID", "evict:0:13"))
	aeptest.Same(t, held, p.replay(after("evict", 0, 14)))
	aeptest.Same(t, held, p.replay("from=all"))
	p.emit(events("x\n\ndata: y", 0, 6)...)
	aeptest.Same(t, `: replay-exhausted "x\n\ndata: y" 0:1`, p.replay(after("x\n\ndata: y", 0, -1))[0])
}

func testStreamLimits(t *testing.T, s *aeptest.Space, _ *aeptest.Instance) {
	i := s.Serve(func(c *aeptest.Config) {
		c.HTTPLimits = endpoint.Limits{Streams: 3, PartyStreams: 2, Ping: 10 * time.Millisecond}
	})
	defer i.Stop()
	viewer, other := as(t, s, i, "viewer"), as(t, s, i, "reader")
	never := query("filter", `{"agent":"never"}`)
	first := viewer.stream(never)
	viewer.stream(never)
	wantAnswer(t, viewer.do("GET", "/stream", nil), "429 limit-exceeded")
	other.stream(never)
	wantAnswer(t, other.do("GET", "/stream", nil), "429 limit-exceeded")
	as(t, s, i, "coder").emit(event("unmatched", 0))
	aeptest.Same(t, []string{": ping", ": ping"}, []string{first.block(), first.block()})
	first.body.Close()
	eventually(t, "200", func() *http.Response { return other.do("GET", "/stream", nil) })
}

// TestSleepers stores more than the socket buffers and the log's cache hold, so that writes block and slow readers catch up from JetStream.
func TestSleepers(t *testing.T) {
	t.Parallel()
	s := aeptest.New(t, aeptest.Options{})
	i := s.Serve(func(c *aeptest.Config) { c.HTTPLimits.PartyStreams = 1 })
	hasty := s.Serve(func(c *aeptest.Config) {
		c.HTTPLimits = endpoint.Limits{PartyStreams: 1, WriteTimeout: 100 * time.Millisecond}
	})
	reader, dropped := as(t, s, i, "reader"), as(t, s, hasty, "reader")
	reader.stream("")
	dropped.stream("")
	sleepThrough(t, s, i)
	eventually(t, "200", func() *http.Response { return dropped.do("GET", "/stream", nil) })

	cutOff := as(t, s, i, "on-call").stream("from=all&live=0")
	cutOff.next()
	s.Revoke("on-call")
	if _, err := io.Copy(io.Discard, cutOff.lines); err == nil {
		t.Error("a replay that was cut off has a regular end")
	}

	wantAnswer(t, reader.do("GET", "/stream", nil), "429 limit-exceeded")
	s.Add("reader", "consumer", "views: [{}]") // changed permissions end the login, which interrupts the blocked write
	eventually(t, "200", func() *http.Response { return reader.do("GET", "/stream", nil) })
}

// sleepThrough checks that a subscriber that reads nothing for a while loses no event and delays no other subscriber.
func sleepThrough(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	count, batch, more := 192, 8, padding(256<<10)
	sleeper, awake := as(t, s, i, "viewer").stream(""), as(t, s, i, "all").stream("")
	for from := 0; from < count; from += batch {
		lines := events("sleep", from, from+batch, more)
		as(t, s, i, "coder").emit(lines...)
		awake.want(lines...)
	}
	for seq := range count {
		sleeper.want(event("sleep", seq, more))
	}
}

func TestLongReplayAfterAccepted(t *testing.T) {
	for _, servers := range []int{1, 3} {
		t.Run(fmt.Sprint(servers, " servers"), func(t *testing.T) {
			s := aeptest.New(t, aeptest.Options{Servers: servers})
			replayAfterAccepted(t, s, s.Serve(), 500)
		})
	}
}

func replayAfterAccepted(t *testing.T, s *aeptest.Space, i *aeptest.Instance, count int) {
	other := s.Serve()
	defer other.Stop()
	for name, at := range map[string]*aeptest.Instance{"the same": i, "another": other} {
		coder, viewer, lacking := as(t, s, i, "coder"), as(t, s, at, "viewer"), 0
		for n := range count {
			session := fmt.Sprint(name, n/10)
			coder.emit(event(session, n))
			if !slices.Equal(events(session, n, n+1), viewer.replay(after(session, 0, n-1))) {
				lacking++
			}
		}
		t.Logf("at %s instance %d of %d replays lack their event", name, lacking, count)
		aeptest.Same(t, 0, lacking)
	}
}
