//go:build integration

package root_test

import (
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestIdleConnectionsKeepNoProbeOut(t *testing.T) {
	t.Parallel()
	for name, sent := range map[string]string{
		"silent":          "",
		"half a header":   "GET /healthz HTTP/1.1\r\nHo",
		"half a body":     "POST /healthz HTTP/1.1\r\nHost: probe\r\nContent-Length: 100\r\n\r\nx",
		"after a request": "GET /healthz HTTP/1.1\r\nHost: probe\r\n\r\n",
	} {
		t.Run(name, func(t *testing.T) {
			healthy := http.HandlerFunc(func(http.ResponseWriter, *http.Request) {})
			probes := &daemon.ProbeListener{Address: "127.0.0.1:0", Log: slog.New(slog.DiscardHandler)}
			natstest.OK(t, probes.Serve(healthy))
			defer probes.Close()
			address := probes.Attrs[1].(string)
			for range 1000 {
				conn := natstest.Must(net.Dial("tcp", address))(t)
				defer conn.Close()
				_, _ = io.WriteString(conn, sent) // it may have been shed already
			}
			client := http.Client{Timeout: 5 * time.Second} // less than the listener's own timeout
			response := natstest.Must(client.Get("http://" + address + "/healthz"))(t)
			defer response.Body.Close()
			if response.StatusCode != http.StatusOK {
				t.Errorf("got status %d, want 200", response.StatusCode)
			}
		})
	}
}
