//go:build integration

package lasting_test

import (
	"errors"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
)

const interval = 200 * time.Millisecond

// cable is a caller's own dialer. A cut affects the connections that it has made so far.
type cable struct {
	cuts   atomic.Int64
	blocks bool        // after a cut, a write blocks as on a full socket; otherwise it is lost
	slow   atomic.Bool // it reads about 400 KB a second
}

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
	for c.cuts.Load() != c.made && c.blocks {
		if err := c.SetWriteDeadline(time.Time{}); err != nil { // it is closed
			return 0, err
		}
		time.Sleep(time.Millisecond)
	}
	if c.cuts.Load() != c.made {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func (c cabled) Read(p []byte) (int, error) {
	if c.slow.Load() {
		time.Sleep(10 * time.Millisecond) // this is the fault itself
		p = p[:min(len(p), 4096)]
	}
	return c.Conn.Read(p)
}

// ways are the two dialers that can have a watch.
var ways = map[string]func(t *testing.T, url string, options ...nats.Option) (*nats.Conn, error){
	"nats.go": func(_ *testing.T, url string, options ...nats.Option) (*nats.Conn, error) {
		return natstest.Dial(url, options...)
	},
	"connect": func(t *testing.T, url string, options ...nats.Option) (*nats.Conn, error) {
		return connect.To(t.Context(), url, append([]nats.Option{nats.Timeout(natstest.Patience)}, options...)...)
	},
}

func onEachWay(t *testing.T, test func(t *testing.T, s *natstest.Server, dial func(url string, own ...nats.Option) *nats.Conn)) {
	for name, way := range ways {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := natstest.Start(t, func(o *server.Options) { o.ServerName = "n1" })
			usual := []nats.Option{s.User(t, jwt.Permissions{}).Option(), connect.Quiet(), nats.PingInterval(interval)}
			test(t, s, func(url string, own ...nats.Option) *nats.Conn {
				nc := natstest.Must(way(t, url, lasting.Options(slices.Concat(usual, own)...)...))(t)
				t.Cleanup(nc.Close)
				return nc
			})
		})
	}
}

func firstDisconnect() (nats.Option, func(*testing.T) error) {
	var first atomic.Pointer[error]
	note := nats.DisconnectErrHandler(func(_ *nats.Conn, err error) { first.CompareAndSwap(nil, &err) })
	return note, func(t *testing.T) error {
		natstest.Until(t, "a disconnect", func() bool { return first.Load() != nil })
		return *first.Load()
	}
}

func TestLeavesASilentServer(t *testing.T) {
	t.Parallel()
	onEachWay(t, func(t *testing.T, s *natstest.Server, dial func(string, ...nats.Option) *nats.Conn) {
		for _, blocks := range []bool{false, true} {
			line := &cable{blocks: blocks}
			note, cause := firstDisconnect()
			nc := dial(s.URL(), nats.SetCustomDialer(line), nats.FlusherTimeout(time.Hour), note)
			natstest.OK(t, nc.Flush())
			line.cuts.Add(1)
			silence, named := errors.AsType[*lasting.SilentError](cause(t))
			if !named || silence.Name != "n1" {
				t.Errorf("a cut that blocks (%t): got %v, want the silence of n1", blocks, cause(t))
			}
			natstest.Until(t, "the reconnect", nc.IsConnected)
		}
	})
}

func TestLeavesASilentServerWithALaterDialer(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t)
	line := new(cable)
	dial := func(options ...nats.Option) (*nats.Conn, error) {
		return natstest.Dial(s.URL(), append(options, nats.SetCustomDialer(line))...)
	}
	note, cause := firstDisconnect()
	options := lasting.Options(s.User(t, jwt.Permissions{}).Option(), connect.Quiet(), nats.PingInterval(interval), note)
	nc := natstest.Must(lasting.Through(dial, options))(t)
	t.Cleanup(nc.Close)
	if got := nc.Opts.MaxPingsOut; got != nats.DefaultMaxPingOut {
		t.Errorf("it waits for %d pongs, want %d", got, nats.DefaultMaxPingOut)
	}
	line.cuts.Add(1)
	if err := cause(t); !errors.Is(err, nats.ErrStaleConnection) {
		t.Errorf("got %v, want a stale connection", err)
	}
	natstest.Until(t, "the reconnect", nc.IsConnected)
}

// The control has the rule of nats.go, which also shows that a caller's options win.
func TestStaysOnASlowLink(t *testing.T) {
	t.Parallel()
	onEachWay(t, func(t *testing.T, s *natstest.Server, dial func(string, ...nats.Option) *nats.Conn) {
		line := new(cable)
		note, cause := firstDisconnect()
		watched := dial(s.URL(), nats.SetCustomDialer(line))
		control := dial(s.URL(), nats.SetCustomDialer(line), nats.MaxPingsOutstanding(2), note)
		sub := natstest.Must(watched.SubscribeSync("large"))(t)
		natstest.Must(control.SubscribeSync("large"))(t)
		natstest.OK(t, errors.Join(watched.Flush(), control.Flush()))
		line.slow.Store(true)
		natstest.OK(t, dial(s.URL()).Publish("large", make([]byte, 1000_000)))
		natstest.Must(sub.NextMsg(natstest.Patience))(t)
		if err := cause(t); !errors.Is(err, nats.ErrStaleConnection) {
			t.Errorf("the control: got %v, want a stale connection", err)
		}
		if got := watched.Stats().Reconnects; got != 0 {
			t.Errorf("got %d reconnects, want none", got)
		}
	})
}

// A frozen server accepts connections, and says nothing.
func TestSkipsAFrozenServer(t *testing.T) {
	t.Parallel()
	onEachWay(t, func(t *testing.T, s *natstest.Server, dial func(string, ...nats.Option) *nats.Conn) {
		frozen := natstest.Must(net.Listen("tcp", "127.0.0.1:0"))(t)
		t.Cleanup(func() { frozen.Close() })
		both := s.URL() + ",nats://" + frozen.Addr().String()
		line := new(cable)
		note, cause := firstDisconnect()
		nc := dial(both, nats.DontRandomize(), nats.Timeout(time.Hour), nats.SetCustomDialer(line), note)
		natstest.OK(t, nc.Flush())
		line.cuts.Add(1)
		t.Log(cause(t))
		natstest.Until(t, "the reconnect", nc.IsConnected)
		natstest.OK(t, nc.Flush())
		if !strings.Contains(strings.Join(lasting.Silent(), "\n"), "a NATS server ") {
			t.Errorf("got %q, want a silent server", lasting.Silent())
		}
		for range 20 { // each would wait for an hour at the frozen one
			natstest.OK(t, dial(both, nats.Timeout(time.Hour)).Flush())
		}
	})
}

func TestStartsBesideAFrozenServer(t *testing.T) {
	t.Parallel()
	onEachWay(t, func(t *testing.T, s *natstest.Server, dial func(string, ...nats.Option) *nats.Conn) {
		frozen := natstest.Must(net.Listen("tcp", "127.0.0.1:0"))(t)
		t.Cleanup(func() { frozen.Close() })
		natstest.OK(t, dial("nats://"+frozen.Addr().String()+","+s.URL(), nats.DontRandomize(), nats.Timeout(time.Hour)).Flush())
	})
}

// The second login is known only to the given server, which stands for a certificate that only that server has.
func TestLeavesADetourThatRefuses(t *testing.T) {
	t.Parallel()
	given := natstest.Start(t)
	other := natstest.Start(t)
	login := func(s *natstest.Server) nats.Option { return s.User(t, jwt.Permissions{}).Option() }
	connectAs := func(own ...nats.Option) (string, error) {
		nc, err := natstest.Dial(given.URL(), lasting.Options(append(own, connect.Quiet())...)...)
		if err != nil {
			return "", err
		}
		t.Cleanup(nc.Close)
		return nc.ConnectedServerId(), nc.Flush()
	}
	line := new(cable)
	note, cause := firstDisconnect()
	var users [2]nats.Options
	natstest.OK(t, errors.Join(login(given)(&users[0]), login(other)(&users[1])))
	var at atomic.Int64
	present := func() (string, error) { return users[at.Load()].UserJWT() }
	sign := func(nonce []byte) ([]byte, error) { return users[at.Load()].SignatureCB(nonce) }
	moving := lasting.Options(nats.UserJWT(present, sign), nats.SetCustomDialer(line), nats.PingInterval(interval), connect.Quiet(), note)
	nc := natstest.Must(natstest.Dial(given.URL(), moving...))(t)
	t.Cleanup(nc.Close)
	natstest.OK(t, errors.Join(nc.Flush(), nc.SetServerPool([]string{other.URL()})))
	at.Store(1)
	line.cuts.Add(1)
	t.Log(cause(t))
	natstest.Until(t, "the move", func() bool { return nc.ConnectedServerId() == other.ID() && nc.Flush() == nil })
	nc.Close() // on a busy machine, its quick pings could call the other server silent

	if id, err := connectAs(login(other)); err != nil || id != other.ID() {
		t.Fatalf("got %v, want a connection by the detour", err)
	}
	if _, err := connectAs(login(given)); !errors.Is(err, nats.ErrAuthorization) {
		t.Fatalf("got %v, want the refusal of the detour", err)
	}
	if id, err := connectAs(login(given)); err != nil || id != given.ID() {
		t.Errorf("got %v, want a connection to the given server", err)
	}
}

func TestPingsFindASilentServerForAll(t *testing.T) {
	t.Parallel()
	onEachWay(t, func(t *testing.T, s *natstest.Server, dial func(string, ...nats.Option) *nats.Conn) {
		pings := &lasting.Pings{Every: 20 * time.Millisecond}
		line := new(cable)
		var conns []*nats.Conn
		for range 5 {
			conns = append(conns, dial(s.URL(), nats.SetCustomDialer(line), pings.Share))
		}
		got := []time.Duration{conns[0].Opts.PingInterval, dial(s.URL(), nats.NoReconnect(), pings.Share).Opts.PingInterval}
		if diff := cmp.Diff([]time.Duration{time.Minute, interval}, got); diff != "" {
			t.Fatalf("own pings of a connection that reconnects, and of one that does not (-want +got):\n%s", diff)
		}
		for range 2 { // the second round checks that watching resumes after a reconnect
			before := map[*nats.Conn]uint64{}
			for _, nc := range conns {
				before[nc] = nc.Stats().Reconnects
			}
			line.cuts.Add(1)
			natstest.Until(t, "every connection to leave the silent server", func() bool {
				return !slices.ContainsFunc(conns, func(nc *nats.Conn) bool { return nc.Stats().Reconnects == before[nc] || !nc.IsConnected() })
			})
		}
	})
}
