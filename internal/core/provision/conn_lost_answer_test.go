//go:build integration

package provision

import (
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// lossy drops the first request, as a cluster without a JetStream leader does.
type lossy struct {
	net.Conn
	dropped bool
}

func (c *lossy) Dial(network, address string) (_ net.Conn, err error) {
	c.Conn, err = net.Dial(network, address)
	return c, err
}

func (c *lossy) Write(b []byte) (int, error) {
	before, _, found := strings.Cut(string(b), "PUB $JS.API.")
	if !found || c.dropped {
		return c.Conn.Write(b)
	}
	c.dropped = true
	_, err := c.Conn.Write([]byte(before))
	return len(b), err
}

func TestLostReadIsSentAgain(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	for _, request := range []string{"INFO", "STREAM.LIST", "STREAM.INFO.none", "STREAM.MSG.GET.none", "CONSUMER.INFO.none.c", "CONSUMER.LIST.none"} {
		t.Run(request, func(t *testing.T) {
			t.Parallel()
			answer := func(dialer *lossy) string {
				c, err := Dial(t.Context(), s.URL(), s.User(t, jwt.Permissions{}).Option(), nats.Timeout(20*time.Second), nats.SetCustomDialer(dialer))
				natstest.OK(t, err)
				defer c.Close()
				return fmt.Sprint(c.api(t.Context(), request, nil, nil))
			}
			dialer := &lossy{}
			if want, got := answer(&lossy{dropped: true}), answer(dialer); got != want || !dialer.dropped {
				t.Errorf("got %s, dropped %t; want %s after a dropped request", got, dialer.dropped, want)
			}
		})
	}
}

// The first server of a cluster cannot elect a leader alone. For 10 s it drops requests, and then it refuses them.
func TestNoLeaderIsExplained(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, func(o *server.Options) {
		port := natstest.FreePorts(t, 1)[0]
		o.Cluster = server.ClusterOpts{Name: "test", Host: "127.0.0.1", Port: port}
		o.Routes = server.RoutesFromStr(fmt.Sprint("nats://127.0.0.1:", port))
	})
	c, err := Dial(t.Context(), s.URL(), s.User(t, jwt.Permissions{}).Option(), nats.Timeout(5*time.Second))
	natstest.OK(t, err)
	defer c.Close()
	if err := c.api(t.Context(), "STREAM.INFO.none", nil, nil); exit.HintOf(err) != hintElection {
		t.Errorf("got %v with the hint %q, want the hint about an election", err, exit.HintOf(err))
	}
}
