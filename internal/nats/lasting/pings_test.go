package lasting_test

import (
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
)

// cable is a dialer. Once it is cut, the connections that it has made so far lose what they write.
type cable struct{ cuts atomic.Int64 }

type cabled struct {
	net.Conn
	*cable
	made int64
}

func (c *cable) Dial(network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	return cabled{conn, c, c.cuts.Load()}, err
}

func (c cabled) Write(p []byte) (int, error) {
	if c.cuts.Load() != c.made {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func TestPingsFindASilentServerForAll(t *testing.T) {
	t.Parallel()
	s, pings := natstest.Start(t), &lasting.Pings{Every: 20 * time.Millisecond}
	user := s.User(t, jwt.Permissions{})
	var line cable
	var conns []*nats.Conn
	for range 5 {
		conns = append(conns, s.Connect(t, user, nats.SetCustomDialer(&line), nats.MaxReconnects(-1), nats.ReconnectWait(time.Millisecond),
			func(o *nats.Options) error { o.AllowReconnect = true; return nil }, nats.PingInterval(50*time.Millisecond), pings.Share))
	}
	if got := conns[0].Opts.PingInterval; got < patience {
		t.Fatalf("a connection pings by itself every %v", got)
	}
	if alone := s.Connect(t, user, nats.NoReconnect(), nats.PingInterval(time.Second), pings.Share); alone.Opts.PingInterval != time.Second {
		t.Errorf("a connection that does not reconnect pings every %v", alone.Opts.PingInterval)
	}
	for range 2 { // the second round checks that watching resumes after a reconnect
		var before []uint64
		for _, nc := range conns {
			before = append(before, nc.Stats().Reconnects)
		}
		line.cuts.Add(1)
		natstest.Await(t, func() string {
			for i, nc := range conns {
				if nc.Stats().Reconnects == before[i] || !nc.IsConnected() {
					return "every connection to leave the silent server"
				}
			}
			return ""
		})
	}
}
