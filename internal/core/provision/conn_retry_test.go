package provision

import (
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/jsapi"
)

// noResponderTap calls heard before the client reads a "no responders" answer.
type noResponderTap struct {
	net.Conn
	heard func()
}

func (c noResponderTap) Dial(network, address string) (_ net.Conn, err error) {
	c.Conn, err = net.Dial(network, address)
	return &c, err
}

func (c noResponderTap) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if strings.Contains(string(b[:n]), "NATS/1.0 503") {
		c.heard()
	}
	return n, err
}

func TestWriteWaitsForANewBucket(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	admin := s.Connect(t, s.NewAccount(t, "main").User(t, jwt.Permissions{}))
	js, err := admin.JetStream(nats.MaxWait(time.Minute))
	if err != nil {
		t.Fatal(err)
	}
	create := sync.OnceFunc(func() {
		if _, err := js.CreateKeyValue(&nats.KeyValueConfig{Bucket: "b"}); err != nil {
			t.Error(err)
		}
	})
	c, err := Dial(admin.ConnectedUrl(), nats.UserJWT(admin.Opts.UserJWT, admin.Opts.SignatureCB), nats.Timeout(time.Minute),
		nats.SetCustomDialer(noResponderTap{heard: create}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.write(t.Context(), "b", "k", nil, nil); err != nil {
		t.Error(err)
	}
}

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
	if c.Close(); jsapi.CodeOf(err) != 10059 || !dialer.dropped {
		t.Errorf("got %v, dropped %t; want stream not found after a dropped request", err, dialer.dropped)
	}
}
