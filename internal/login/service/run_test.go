package service

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// nats.go reconnects after the errors that it knows, and closes the connection for good at any other.
func TestUnknownErrorOfTheServerIsNamed(t *testing.T) {
	t.Parallel()
	r := newRig(t, false, policy, logins)
	natstest.OK(t, r.stop())
	var next atomic.Pointer[string] // replaces the next PONG
	relay := natstest.Between(t, r.server.ClientURL(), func(line string) string {
		if line != "PONG\r\n" {
			return line
		}
		if text := next.Swap(nil); text != nil {
			return "-ERR '" + *text + "'\r\n"
		}
		return line
	})
	conns := make(chan *nats.Conn, 16)
	options := []nats.Option{nats.ConnectHandler(func(nc *nats.Conn) { conns <- nc })}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	s := must.Get(New(r.config))
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx, relay, options) }()
	r.await("ready")
	conn := <-conns
	r.login(r.token("alice", "web"))

	next.Store(new("Something New"))
	_ = conn.Flush() // it fails, because its answer is the error
	err := <-ended
	if !errors.Is(err, nats.ErrConnectionClosed) || !strings.Contains(err.Error(), "Something New") {
		t.Errorf("got %v, want a closed connection and the server's error", err)
	}
}
