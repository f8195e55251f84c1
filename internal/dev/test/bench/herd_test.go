//go:build bench && unix

package bench

import (
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/timing"
)

const (
	// The run with all clients stops after limitFactor times what their logins take at the steady rate, but not before limitSeconds.
	limitFactor  = 12
	limitSeconds = 45

	herdSeconds   = 30 // how long the other runs wait for their clients
	steadyClients = 16 // concurrent logins at the steady rate
)

// BenchmarkHerd restarts a server under clients that log in through a callout.
func BenchmarkHerd(b *testing.B) {
	b.Run("example", func(b *testing.B) { shopHerd(b, serveCommand, asInExample).measure(b, timing.Size(5000, 4)) })
	b.Run("agents", func(b *testing.B) { agentHerd(b).measure(b, timing.Size(1000, 4)) })
	b.Run("default-service", func(b *testing.B) { shopHerd(b, serveCommand).findLargest(b) })
	b.Run("default-constant", func(b *testing.B) { shopHerd(b, constantCommand).findLargest(b) })
}

// asInExample sets the waits of examples/callout/client.go. It must follow the option with the token.
func asInExample(o *nats.Options) error {
	var failures atomic.Int32
	token := o.Token
	o.Token, o.Timeout = "", 5*time.Second
	o.TokenHandler = func() string {
		failures.Add(1)
		return token
	}
	o.CustomReconnectDelayCB = func(round int) time.Duration {
		if round == 1 {
			failures.Store(0)
		}
		return retry.Reconnect(int(failures.Load()))
	}
	return nil
}

// oneSocket closes a client's last socket when it dials the next. nats.go leaves the socket of a failed login to the garbage collector, so
// a herd in one process would run out of files.
type oneSocket struct{ last net.Conn }

func (d *oneSocket) Dial(network, address string) (_ net.Conn, err error) {
	if d.last != nil {
		d.last.Close()
	}
	d.last, err = net.DialTimeout(network, address, nats.DefaultTimeout)
	return d.last, err
}

// herd is a server, the process that answers its callout, and the clients, which run in this process.
type herd struct {
	server     *natstest.Process
	servicePID int
	dial       func(n int, options ...nats.Option) (closeClient func(), err error) // connects the client with that number

	clients           []*herdClient
	connected, closed atomic.Int64 // counted by handlers, because Conn.Status blocks during a login
}

type herdClient struct {
	conn  *nats.Conn
	close func()
	back  chan struct{} // signals a reconnect
}

// measure restarts the server several times under one client, and once under all.
func (h *herd) measure(b *testing.B, size int) {
	defer h.close()
	h.grow(b, 1)
	timing.Turns(b, 5, timing.Ways{"lone": func(b *testing.B) {
		for b.Loop() {
			h.restart(b, herdSeconds).Report(b)
		}
	}})
	h.grow(b, size)
	steady := timing.Seconds(func() { h.reconnectSteadily(b) })
	got := h.restart(b, max(limitFactor*steady, limitSeconds))
	got["steady-s"] = steady
	b.Run("all", got.Report)
}

// findLargest reports the last size at which the herd recovers, and the first at which it does not.
func (h *herd) findLargest(b *testing.B) {
	defer h.close()
	sizes := []int{500, 1000, 1500, 2000, 3000, 5000}
	if testing.Short() {
		sizes = []int{4}
	}
	found := timing.Figures{"clients": 0, "back-s": 0, "failed-clients": 0, "failed-back": 0}
	for _, size := range sizes {
		h.grow(b, size)
		got := h.restart(b, herdSeconds)
		if got["back"] < got["clients"] {
			found["failed-clients"], found["failed-back"] = got["clients"], got["back"]
			break
		}
		found["clients"], found["back-s"] = got["clients"], got["back-s"]
	}
	b.Run("largest", found.Report)
}

// restart measures from the start of the new server process until all clients are back, or until the limit in seconds.
func (h *herd) restart(b *testing.B, limit float64) timing.Figures {
	h.server.Stop()
	natstest.Await(b, func() string {
		if h.connected.Load() > 0 {
			return "the clients to disconnect"
		}
		return ""
	})
	began := time.Now()
	clientCPU := cpuSeconds()
	serviceCPU := timing.CPUSeconds(b, h.servicePID)
	natstest.OK(b, h.server.TryRestart())
	for h.connected.Load() < int64(len(h.clients)) && time.Since(began).Seconds() < limit {
		time.Sleep(10 * time.Millisecond)
	}
	return timing.Figures{
		"clients":       float64(len(h.clients)),
		"back":          float64(h.connected.Load()),
		"closed":        float64(h.closed.Load()),
		"back-s":        time.Since(began).Seconds(),
		"client-cpu-s":  cpuSeconds() - clientCPU,
		"server-cpu-s":  timing.CPUSeconds(b, h.server.PID()),
		"service-cpu-s": timing.CPUSeconds(b, h.servicePID) - serviceCPU,
	}
}

// grow connects new clients until the herd has that size.
func (h *herd) grow(b *testing.B, size int) {
	var group errgroup.Group
	group.SetLimit(steadyClients)
	for n := len(h.clients); n < size; n++ {
		c := &herdClient{close: func() {}, back: make(chan struct{}, 1)}
		h.clients = append(h.clients, c)
		group.Go(func() error { return h.join(n, c) })
	}
	natstest.OK(b, group.Wait())
}

func (h *herd) join(n int, c *herdClient) error {
	var counted int64 // 1 while connected; nats.go runs the handlers of a connection one at a time
	count := func(now int64) {
		h.connected.Add(now - counted)
		counted = now
	}
	first := make(chan *nats.Conn, 1)
	closeClient, err := h.dial(n, connect.Quiet(), nats.SetCustomDialer(new(oneSocket)),
		nats.ConnectHandler(func(nc *nats.Conn) {
			count(1)
			first <- nc
		}),
		nats.ReconnectHandler(func(*nats.Conn) {
			count(1)
			select {
			case c.back <- struct{}{}:
			default:
			}
		}),
		nats.DisconnectErrHandler(func(*nats.Conn, error) { count(0) }),
		nats.ClosedHandler(func(*nats.Conn) { h.closed.Add(1) }))
	if err != nil {
		return err
	}
	c.conn, c.close = <-first, closeClient
	return nil
}

// reconnectSteadily makes each client log in again without a wait. The first login is no baseline, because it also gets the token.
func (h *herd) reconnectSteadily(b *testing.B) {
	var group errgroup.Group
	group.SetLimit(steadyClients)
	for n, c := range h.clients {
		group.Go(func() error {
			if len(c.back) > 0 {
				<-c.back
			}
			if err := c.conn.ForceReconnect(); err != nil {
				return err
			}
			select {
			case <-c.back:
				return nil
			case <-time.After(herdSeconds * time.Second):
				return fmt.Errorf("client %d did not reconnect", n)
			}
		})
	}
	natstest.OK(b, group.Wait())
}

// close closes the clients concurrently, because each waits for its running login.
func (h *herd) close() {
	var group sync.WaitGroup
	for _, c := range h.clients {
		group.Go(c.close)
	}
	group.Wait()
}
