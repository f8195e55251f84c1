//go:build integration

package aepd_test

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/aep/aepd"
)

const patience = natstest.Patience

var serial atomic.Int64

func event() string {
	return fmt.Sprintf(`{"aep":"0.1","id":"01K0000000000000000%07d","type":"session.started","time":"2026-12-25T10:00:00Z",`+
		`"source":"aep://test/agent/a%[1]d","agent":"a","session":"s%[1]d","seq":0}`, serial.Add(1))
}

func request(t *testing.T, method, url, token, body string) *http.Request {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	natstest.OK(t, err)
	r.Header.Set("Content-Type", "application/json")
	r.Header.Set("AEP-Version", "0.1")
	if token != "" {
		r.Header.Set("Authorization", "Bearer "+token)
	}
	return r
}

func status(t *testing.T, r *http.Request) int {
	t.Helper()
	answer, err := http.DefaultClient.Do(r)
	natstest.OK(t, err)
	answer.Body.Close()
	return answer.StatusCode
}

func post(t *testing.T, i *aeptest.Instance, token string) int {
	t.Helper()
	return status(t, request(t, http.MethodPost, i.URL+"/events", token, event()))
}

func wantPost(t *testing.T, i *aeptest.Instance, token string, want int) {
	t.Helper()
	if got := post(t, i, token); got != want {
		t.Fatalf("POST: got %d, want %d", got, want)
	}
}

// awaitPost posts until it is accepted. Every other answer must be 503.
func awaitPost(t *testing.T, i *aeptest.Instance, token string) {
	t.Helper()
	natstest.Await(t, func() string {
		got := post(t, i, token)
		if got == http.StatusAccepted {
			return ""
		} else if got != http.StatusServiceUnavailable {
			t.Fatalf("POST: got %d, want 202 or 503", got)
		}
		return "a 202"
	})
}

// stream is an open GET /stream.
type stream struct {
	text  natstest.Log
	ended chan time.Time
}

func follow(t *testing.T, i *aeptest.Instance, token string) *stream {
	t.Helper()
	answer, err := http.DefaultClient.Do(request(t, http.MethodGet, i.URL+"/stream", token, ""))
	natstest.OK(t, err)
	if answer.StatusCode != http.StatusOK {
		t.Fatalf("GET /stream: got %s", answer.Status)
	}
	s := &stream{ended: make(chan time.Time, 1)}
	go func() {
		defer answer.Body.Close()
		_, _ = io.Copy(&s.text, answer.Body)
		s.ended <- time.Now()
	}()
	return s
}

func (s *stream) end(t *testing.T) time.Time {
	t.Helper()
	select {
	case at := <-s.ended:
		return at
	case <-time.After(patience):
		t.Fatal("the stream does not end")
		return time.Time{}
	}
}

// delivers proves that the stream is alive: it gets the next event.
func (s *stream) delivers(t *testing.T, i *aeptest.Instance, token string) {
	t.Helper()
	awaitPost(t, i, token)
	s.text.Await(t, fmt.Sprintf(`"session":"s%d"`, serial.Load()))
}

func logTo(log *natstest.Log) func(*aepd.Config) {
	return func(c *aepd.Config) { c.Log = slog.New(slog.NewTextHandler(log, nil)) }
}

func TestInstance(t *testing.T) {
	s := aeptest.New(t, aeptest.Options{})
	for name, test := range map[string]func(*testing.T, *aeptest.Space){
		"anonymous": testAnonymous, "probes and stop": testStop, "tls": testTLS, "log": testLog} {
		t.Run(name, func(t *testing.T) { test(t, s) })
	}
}

func testAnonymous(t *testing.T, s *aeptest.Space) {
	i := s.Serve(func(c *aepd.Config) { c.Anonymous = "all" })
	defer i.Stop()
	for _, c := range []struct {
		host, header, value, token string
		want                       int
	}{
		{want: 202},
		{host: "localhost:1", want: 202},
		{host: "[::1]:1", header: "Origin", value: "http://localhost:5173", want: 202},
		{host: "rebound.example", want: 403},
		{header: "Origin", value: "https://foreign.example", want: 403},
		{header: "Origin", value: "http://localhost.foreign.example", want: 403},
		{header: "Origin", value: "null", want: 403},
		{header: "X-Forwarded-For", value: "192.0.2.1", want: 403},
		{header: "Origin", value: "https://foreign.example", token: s.Token("coder"), want: 202},
		{token: "wrong", want: 401},
		{header: "Authorization", value: "Bearer", want: 401},
		{header: "Authorization", value: "Basic YTpi", want: 401},
	} {
		r := request(t, http.MethodPost, i.URL+"/events", c.token, event())
		if r.Host = cmp.Or(c.host, r.Host); c.header != "" {
			r.Header.Set(c.header, c.value)
		}
		if got := status(t, r); got != c.want {
			t.Errorf("host %q, %s %q: got %d, want %d", c.host, c.header, c.value, got, c.want)
		}
	}
	r := httptest.NewRequest(http.MethodGet, "http://localhost/stream", nil)
	if _, err := i.Logins.Of(r); err == nil {
		t.Errorf("the peer %s got the anonymous login", r.RemoteAddr)
	}
	r.RemoteAddr = "127.0.0.1:1"
	anonymous, err := i.Logins.Of(r)
	natstest.OK(t, err)
	defer anonymous.Release()
	for _, kind := range []string{"control.attention.respond", "control.cancel", "x.cotalctl.control.rule.add"} {
		if subject := "aep.main.ev.meta.coder.all.s1." + kind; anonymous.MayPublish(subject) || !i.Login("all").MayPublish(subject) {
			t.Errorf("%s: want it only for the login with its token", kind)
		}
	}
}

func testStop(t *testing.T, s *aeptest.Space) {
	i := s.Serve()
	wantPost(t, i, "", http.StatusUnauthorized)
	wantPost(t, i, "wrong", http.StatusUnauthorized)
	open := follow(t, i, s.Token("viewer"))
	for _, path := range []string{"/healthz", "/readyz"} {
		if got := status(t, request(t, http.MethodGet, i.URL+path, "", "")); got != http.StatusOK {
			t.Errorf("%s: got %d", path, got)
		}
	}
	metrics := httptest.NewRecorder()
	i.Probes().ServeHTTP(metrics, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	for _, want := range []string{"ready 1", "logins 1", `admissions_total{result="refused"} 1`} {
		if !strings.Contains(metrics.Body.String(), "\ncotalctl_aep_"+want+"\n") {
			t.Errorf("the metrics lack %s", want)
		}
	}
	i.Stop()
	if open.end(t); i.Ready() || i.Logins.Len() > 0 {
		t.Errorf("after Stop: ready %t, %d logins", i.Ready(), i.Logins.Len())
	}
}

func testTLS(t *testing.T, s *aeptest.Space) {
	dir := t.TempDir()
	natstest.OK(t, natstest.WriteCertificate(dir, "127.0.0.1"))
	config, err := daemon.ServerTLS(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"), "", slog.Default())
	natstest.OK(t, err)
	i := s.Serve(func(c *aepd.Config) { c.TLS = config })
	defer i.Stop()
	pem, err := os.ReadFile(filepath.Join(dir, "cert.pem"))
	natstest.OK(t, err)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(pem)
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, ForceAttemptHTTP2: true}}
	answer, err := client.Do(request(t, http.MethodPost, i.URL+"/events", s.Token("coder"), event()))
	natstest.OK(t, err)
	if answer.Body.Close(); answer.StatusCode != http.StatusAccepted || answer.ProtoMajor != 2 {
		t.Errorf("got %s by %s, want 202 by HTTP/2", answer.Status, answer.Proto)
	}
}

func testLog(t *testing.T, s *aeptest.Space) {
	var log natstest.Log
	i := s.Serve(logTo(&log))
	defer i.Stop()
	const secret, tries = "a-secret-that-no-bearer-has", 300
	began := time.Now().Unix()
	for n := range tries {
		if got := status(t, request(t, http.MethodGet, fmt.Sprint(i.URL, "/stream?access_token=", secret, n), "", "")); got != 401 {
			t.Fatalf("got %d, want 401", got)
		}
	}
	if got := status(t, request(t, http.MethodGet, i.URL+"/stream?access_token="+s.Token("viewer"), "", "")); got != 200 {
		t.Fatalf("got %d, want 200", got)
	}
	text := log.String()
	if lines, most := strings.Count(text, "unknown_bearer"), 20*int(time.Now().Unix()-began+1); lines == 0 || lines > most {
		t.Errorf("got %d lines for %d refusals, want 1 to %d", lines, tries, most)
	}
	if strings.Contains(text, secret) || strings.Contains(text, s.Token("viewer")) {
		t.Errorf("the log has a token:\n%s", text)
	}
}
