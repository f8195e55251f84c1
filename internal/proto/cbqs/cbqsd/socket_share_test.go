//go:build integration

package cbqsd_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/broker/cbqs/socket"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// newShareRig has the longest handshake timeout, so that only the share of an address closes a connection.
func newShareRig(t *testing.T, connections int) (socketRig, *cbqstest.Stream) {
	r := newSocketRig(t, socketLimits(socket.Limits{Connections: connections}))
	r.SetParam("cbqs.session_handshake_timeout_ms", 60_000)
	return r, r.Stream(t)
}

// insist connects, and tries again while the broker turns it away.
func (r socketRig) insist(t *testing.T) (c *specConn) {
	t.Helper()
	natstest.Until(t, "the broker takes a connection", func() bool {
		conn, answer, err := websocket.Dial(t.Context(), r.broker.Endpoint, &websocket.DialOptions{HTTPClient: r.HTTP})
		if err == nil {
			c = &specConn{t: t, raw: cbqstest.NewRaw(t, conn)}
		} else if answer == nil || answer.StatusCode != http.StatusServiceUnavailable || answer.Header.Get("Retry-After") != "1" {
			t.Fatalf("got %v, want a connection or 503 with Retry-After", err)
		}
		return err == nil
	})
	return c
}

func TestSocketReplacesTheOldestWithoutASession(t *testing.T) {
	t.Parallel()
	const share = 16
	r, st := newShareRig(t, 4*share)
	var holders, strangers []*socketPeer
	for range share + 1 {
		holders = append(holders, r.holder(t, st))
	}
	for range share {
		strangers = append(strangers, r.stranger(t))
	}
	grant, _ := st.Grant()
	specAs[*cbqs.SessionChallenge](t, strangers[0].present(grant)) // a challenge is no session yet

	r.insist(t).open(st.Grant()).ok(&cbqs.Append{})
	strangers[0].closed(websocket.StatusPolicyViolation, "no session was completed in time")
	for _, p := range strangers[1:] {
		p.open(st.Grant())
	}
	for _, p := range holders {
		p.ok(&cbqs.GetStreamSettings{})
	}
}

func TestSocketRefusesAnUpgradeWithABody(t *testing.T) {
	t.Parallel()
	r, _ := newShareRig(t, 0)
	for body, want := range map[string]int{"": http.StatusUpgradeRequired, "x": http.StatusBadRequest} {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http"+strings.TrimPrefix(r.broker.Endpoint, "ws"), strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		answer, err := r.HTTP.Do(request)
		if err != nil {
			t.Fatal(err)
		}
		answer.Body.Close()
		same(t, "the status with the body "+body, want, answer.StatusCode)
	}
}

func TestLongSocketServesBesideIdlePeers(t *testing.T) {
	t.Parallel()
	const idle = 1000
	for name, c := range map[string]struct{ connections, left int }{ // left includes two sessions
		"within the default share": {0, idle + 2},
		"more than the limit":      {800, 800/4 + 1},
	} {
		t.Run(name, func(t *testing.T) {
			r, st := newShareRig(t, c.connections)
			r.holder(t, st) // the broker learns the timeout with its first stream
			for range idle {
				r.insist(t)
			}
			r.insist(t).open(st.Grant()).ok(&cbqs.Append{})
			natstest.Until(t, "only the share is left", func() bool { return r.broker.Sockets().Connections == c.left })
		})
	}
}
