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
	c, err := Dial(t.Context(), admin.ConnectedUrl(), nats.UserJWT(admin.Opts.UserJWT, admin.Opts.SignatureCB), nats.Timeout(time.Minute),
		nats.SetCustomDialer(noResponderTap{heard: create}))
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if err := c.write(t.Context(), "b", "k", nil, nil); err != nil {
		t.Error(err)
	}
}
