//go:build integration

package endpoint_test

import (
	"encoding/json"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
)

// TestEndpoint runs its subtests in one space, each with its own sessions. One subscriber must stay connected through all their bad input.
func TestEndpoint(t *testing.T) {
	t.Parallel()
	s := aeptest.New(t, aeptest.Options{})
	i := s.Serve()
	bystander := as(t, s, i, "viewer").stream(only("bystander"))
	for n, test := range []struct {
		name string
		run  func(*testing.T, *aeptest.Space, *aeptest.Instance)
	}{
		{"discovery", testDiscovery}, {"browsers", testBrowsers},
		{"golden", testGolden}, {"attr-match", testAttrMatch}, {"invalid", testInvalid},
		{"headers", testPostHeaders}, {"refused batches", testRefusedBatches}, {"sizes", testSizes}, {"routed", testRouted},
		{"slow senders", testSlowSenders},
		{"messages", testMessages}, {"refused streams", testRefusedStreams}, {"resume", testResume}, {"cursor", testCursor},
		{"ceilings", testCeilings}, {"eviction", testEviction}, {"stream limits", testStreamLimits},
		{"replay after 202", func(t *testing.T, s *aeptest.Space, i *aeptest.Instance) { replayAfterAccepted(t, s, i, 50) }},
	} {
		t.Run(test.name, func(t *testing.T) { test.run(t, s, i) })
		as(t, s, i, "deployer").emit(event("bystander", n))
		bystander.want(event("bystander", n))
	}
}

func testDiscovery(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	var want any
	_ = json.Unmarshal([]byte(`{"aep": ["0.1"], "role": "collector",
		"endpoints": {"events": "/events", "stream": "/stream", "socket": "/socket"},
		"capabilities": {"filters": ["attr-match"], "replay": {"buffer": 10000, "all": true},
			"capture": ["none", "metadata", "redacted", "full"], "control": {"accepts": []}, "roster": {},
			"experimental": {"cotalctl.cursor": {}}}}`), &want)
	stranger := peer{t: t, url: i.URL}
	for _, path := range []string{"/events", "/.well-known/aep"} {
		response := stranger.do("GET", path, nil)
		var got any
		_ = json.NewDecoder(response.Body).Decode(&got)
		aeptest.Same(t, want, got)
		aeptest.Same(t, "application/json", response.Header.Get("Content-Type"))
	}
	wantAnswer(t, stranger.do("DELETE", "/events", nil), "405 method-not-allowed")
	wantAnswer(t, as(t, s, i, "all").do("POST", "/stream", nil), "405 method-not-allowed")
}

func testBrowsers(t *testing.T, s *aeptest.Space, i *aeptest.Instance) {
	const origin = "https://board.example"
	stranger, all := peer{t: t, url: i.URL}, as(t, s, i, "all")
	for _, path := range []string{"/events", "/stream"} {
		r := stranger.do("OPTIONS", path, nil, "Origin", origin, "Access-Control-Request-Method", "GET")
		aeptest.Same(t, []string{"204", "*", "true"},
			[]string{answerOf(r), r.Header.Get("Access-Control-Allow-Origin"), r.Header.Get("Access-Control-Allow-Private-Network")})
		for _, name := range []string{"Authorization", "AEP-Version", "Last-Event-ID", "Content-Type"} {
			if !strings.Contains(r.Header.Get("Access-Control-Allow-Headers"), name) {
				t.Errorf("%s does not allow %s", path, name)
			}
		}
	}
	for want, r := range map[string]*http.Response{
		"202":                all.post(event("browser", 0), "Origin", origin),
		"400 invalid-event":  all.post("{}", "Origin", origin, "Content-Type", "application/json"),
		"426":                all.post("", "Origin", origin, "AEP-Version", "1.0"),
		"401 unauthorized":   stranger.do("GET", "/stream", nil, "Origin", origin),
		"400 invalid-filter": all.do("GET", "/stream?filter=7", nil, "Origin", origin),
		"200":                stranger.do("GET", "/stream?access_token="+all.token, nil, "Origin", origin),
	} {
		aeptest.Same(t, []string{want, "*"}, []string{answerOf(r), r.Header.Get("Access-Control-Allow-Origin")})
	}
}

// TestStoreAway stops the only server.
func TestStoreAway(t *testing.T) {
	t.Parallel()
	s := aeptest.New(t, aeptest.Options{})
	i := s.Serve()
	all := as(t, s, i, "all")
	live := all.stream("")
	all.emit(event("s", 0))
	s.StopServer(0)
	for _, r := range []*http.Response{all.post(event("s", 1)), all.do("GET", "/stream", nil)} {
		aeptest.Same(t, []string{"503 unavailable", "1"}, []string{answerOf(r), r.Header.Get("Retry-After")})
	}
	wantAnswer(t, all.do("GET", "/events", nil), "200")
	s.StartServer(0)
	eventually(t, "202", func() *http.Response { return all.post(event("s", 2)) })
	live.want(event("s", 0), event("s", 2))
	i.Stop()
	if _, err := io.Copy(io.Discard, live.lines); err != nil {
		t.Errorf("the stream of an instance that stops: got %v, want a regular end", err)
	}
}
