//go:build integration

package aepd_test

import (
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/aeptest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/proto/aep/aepd"
)

// streamStatus opens the stream on a new connection. It gives up before the instance would drop idle connections by itself.
func streamStatus(t *testing.T, i *aeptest.Instance, token string) int {
	t.Helper()
	request := natstest.Must(http.NewRequestWithContext(t.Context(), "GET", i.URL+"/stream", nil))(t)
	request.Header.Set("Authorization", "Bearer "+token)
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	response := natstest.Must(client.Do(request))(t)
	defer response.Body.Close()
	return response.StatusCode
}

func TestDamagedLoginsFileLeavesTheLastGoodOne(t *testing.T) {
	t.Parallel()
	type outcome struct {
		Said             bool
		Member, Stranger int
	}
	s, log := aeptest.New(t, aeptest.Options{}), new(natstest.Log)
	i := s.Serve(func(c *aepd.Config) { c.Log = slog.New(slog.NewTextHandler(log, nil)) })
	good := natstest.Must(os.ReadFile(s.LoginsFile))(t)
	for _, c := range []struct {
		name, login string // a login that the instance has not seen yet
		damage      func(string) error
		said        bool
	}{
		{"whole", "viewer", func(string) error { return nil }, false},
		{"empty", "reader", func(path string) error { return os.Truncate(path, 0) }, true},
		{"cut short", "on-call", func(path string) error { return os.Truncate(path, int64(len(good)-20)) }, true},
		{"removed", "all", os.Remove, true},
	} {
		natstest.OK(t, os.WriteFile(s.LoginsFile, good, 0o600))
		natstest.OK(t, i.Reload())
		before := len(log.String())
		natstest.OK(t, c.damage(s.LoginsFile))
		_ = i.Reload() // the log has the error
		got := outcome{strings.Contains(log.String()[before:], "the old rules stay active"),
			streamStatus(t, i, s.Token(c.login)), streamStatus(t, i, "the-token-of-no-login-at-all")}
		if diff := cmp.Diff(outcome{c.said, http.StatusOK, http.StatusUnauthorized}, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
	}
}

func TestIdleConnectionsKeepNobodyOut(t *testing.T) {
	t.Parallel()
	s := aeptest.New(t, aeptest.Options{})
	i := s.Serve(func(c *aepd.Config) { c.Connections = 500 })
	for name, sent := range map[string]string{"silent": "", "half a header": "GET /stream HTTP/1.1\r\nHo"} {
		t.Run(name, func(t *testing.T) {
			for range 1000 {
				conn := natstest.Must(net.Dial("tcp", strings.TrimPrefix(i.URL, "http://")))(t)
				defer conn.Close()
				_, _ = io.WriteString(conn, sent) // it may have been shed already
			}
			if got := streamStatus(t, i, s.Token("viewer")); got != http.StatusOK {
				t.Errorf("got status %d, want 200", got)
			}
		})
	}
}
