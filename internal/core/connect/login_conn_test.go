//go:build integration

package connect_test

import (
	"bytes"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/natserr"
)

// slowJudge decides on a login only when it is released.
type slowJudge struct {
	released <-chan struct{}
	admit    bool
}

func (j slowJudge) Check(server.ClientAuthentication) bool {
	<-j.released
	return j.admit
}

// pingSpy is a dialer that watches for the server's PING and the client's PONG.
type pingSpy struct{ pinged, ponged func() }

func (s pingSpy) Dial(network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	return spiedConn{conn, s}, err
}

type spiedConn struct {
	net.Conn
	spy pingSpy
}

func (c spiedConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if bytes.HasPrefix(p[:n], []byte("PING")) {
		c.spy.pinged()
	}
	return n, err
}

func (c spiedConn) Write(p []byte) (int, error) {
	if bytes.HasPrefix(p, []byte("PONG")) {
		c.spy.ponged()
	}
	return c.Conn.Write(p)
}

// A server sends its first PING after two seconds, even if it has not decided on the login.
func TestPingBeforeTheVerdict(t *testing.T) {
	t.Parallel()
	type result struct {
		Cause  string
		Ponged bool
	}
	for _, tt := range []struct {
		name           string
		decides, admit bool
		timeout        time.Duration
		want           result
	}{
		{"admitted", true, true, patience, result{"", true}},
		{"refused within the default timeout", true, false, 0, result{"the broker refuses the credential (authorization violation)", false}},
		{"no verdict", false, false, 8 * time.Second, result{"the server did not decide on the login in time", false}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			released := make(chan struct{})
			release := sync.OnceFunc(func() { close(released) })
			defer release()
			s := natstest.Start(t, func(o *server.Options) {
				o.AuthTimeout, o.CustomClientAuthentication = patience.Seconds(), slowJudge{released, tt.admit}
			})
			var got result
			spy := pingSpy{pinged: func() {}, ponged: func() { got.Ponged = true }}
			if tt.decides {
				spy.pinged = release
			}
			options := []nats.Option{s.User(t, jwt.Permissions{}).Option(), nats.SetCustomDialer(spy)}
			if tt.timeout != 0 {
				options = append(options, nats.Timeout(tt.timeout))
			}
			nc, err := connect.To(t.Context(), s.URL(), options...)
			if err != nil {
				got.Cause = natserr.Of(err).What
			} else {
				defer nc.Close()
				natstest.OK(t, nc.FlushTimeout(patience))
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

// lateWriter is a client that is held up after its CONNECT, until the server has hung up.
type lateWriter struct {
	net.Conn
	t       *testing.T
	written int
}

func (w *lateWriter) Dial(network, address string) (_ net.Conn, err error) {
	w.Conn, err = net.Dial(network, address)
	return w, err
}

func (w *lateWriter) Write(p []byte) (n int, err error) {
	const shortestLogin = 600 // more than the request of a WebSocket
	if w.written < shortestLogin {
		w.written += len(p)
		return w.Conn.Write(p)
	}
	natstest.Until(w.t, "a failed write", func() bool {
		n, err = w.Conn.Write(p)
		return err != nil
	})
	return n, err
}

func TestRefusalBeforeTheLastWrite(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, func(o *server.Options) {
		o.Websocket = server.WebsocketOpts{Host: "127.0.0.1", Port: -1, NoTLS: true}
	})
	refused := s.Account.User(t, jwt.Permissions{}, func(u *jwt.UserClaims) { u.Expires = 1 })
	for _, url := range []string{s.URL(), s.WebsocketURL()} {
		natstest.Must(connect.To(t.Context(), url, s.User(t, jwt.Permissions{}).Option()))(t).Close()
		_, err := connect.To(t.Context(), url, refused.Option(), nats.SetCustomDialer(&lateWriter{t: t}), nats.Timeout(patience))
		if !natserr.Is(err, nats.ErrAuthorization) {
			t.Errorf("%s: got %v, want the server's refusal", url, err)
		}
	}
}
