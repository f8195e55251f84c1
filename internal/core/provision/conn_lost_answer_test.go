//go:build integration

package provision

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// lossy drops the first STREAM.INFO request, as a cluster without a JetStream leader does.
type lossy struct {
	net.Conn
	dropped bool
}

func (c *lossy) Dial(network, address string) (_ net.Conn, err error) {
	c.Conn, err = net.Dial(network, address)
	return c, err
}

func (c *lossy) Write(b []byte) (int, error) {
	before, _, found := strings.Cut(string(b), "PUB $JS.API.STREAM.INFO.")
	if !found || c.dropped {
		return c.Conn.Write(b)
	}
	c.dropped = true
	_, err := c.Conn.Write([]byte(before))
	return len(b), err
}

func TestLostStreamInfoIsSentAgain(t *testing.T) {
	t.Parallel()
	s, dialer := natstest.Start(t), &lossy{}
	admin := s.Connect(t, s.NewAccount(t, "main").User(t, jwt.Permissions{}))
	c, err := Dial(admin.ConnectedUrl(), nats.UserJWT(admin.Opts.UserJWT, admin.Opts.SignatureCB), nats.Timeout(20*time.Second),
		nats.SetCustomDialer(dialer))
	natstest.OK(t, err)
	err = c.api(t.Context(), "STREAM.INFO.none", nil, nil)
	if c.Close(); jsapi.CodeOf(err) != jsapi.CodeNoStream || !dialer.dropped {
		t.Errorf("got %v, dropped %t; want stream not found after a dropped request", err, dialer.dropped)
	}
}
