//go:build integration && unix

package processes

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// balancer passes each new connection to one server. A connection stays with its server until either end closes it.
type balancer struct {
	url   string
	delay atomic.Int64                     // a time.Duration, for all that a server sends
	cut   atomic.Pointer[natstest.Process] // nothing passes from or to it, not even the end of a connection

	mu     sync.Mutex
	target *natstest.Process
	open   map[*natstest.Process]int
}

func startBalancer(t *testing.T, target *natstest.Process) *balancer {
	listener := natstest.Must(net.Listen("tcp", freeAddress(t)))(t)
	t.Cleanup(func() { listener.Close() })
	b := &balancer{url: "nats://" + listener.Addr().String(), target: target, open: map[*natstest.Process]int{}}
	go func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			go b.relay(conn)
		}
	}()
	return b
}

func freeAddress(t *testing.T) string { return fmt.Sprint("127.0.0.1:", natstest.FreePorts(t, 1)[0]) }

func (b *balancer) relay(conn net.Conn) {
	defer conn.Close()
	target := b.assign()
	defer b.release(target)
	upstream, err := net.Dial("tcp", strings.TrimPrefix(target.URL(), "nats://"))
	if err != nil {
		return
	}
	go b.pass(conn, upstream, target, &b.delay)
	b.pass(upstream, conn, target, new(atomic.Int64))
}

// pass copies one direction until its source ends.
func (b *balancer) pass(to, from net.Conn, target *natstest.Process, delay *atomic.Int64) {
	type chunk struct {
		data []byte
		due  time.Time
	}
	chunks := make(chan chunk, 4096)
	defer close(chunks)
	go func() {
		for c := range chunks {
			time.Sleep(time.Until(c.due)) // this is the fault itself
			_, _ = to.Write(c.data)       // the other direction notices the end
		}
		if b.cut.Load() != target {
			to.Close()
		}
	}()
	for buffer := make([]byte, 32<<10); ; {
		n, err := from.Read(buffer)
		if err != nil {
			return
		}
		if b.cut.Load() != target {
			chunks <- chunk{slices.Clone(buffer[:n]), time.Now().Add(time.Duration(delay.Load()))}
		}
	}
}

func (b *balancer) assign() *natstest.Process {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open[b.target]++
	return b.target
}

func (b *balancer) release(target *natstest.Process) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.open[target]--
}

func (b *balancer) switchTo(target *natstest.Process) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.target = target
}

// leftBehind counts the connections that are still open to an earlier target.
func (b *balancer) leftBehind() (count int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for target, n := range b.open {
		if target != b.target {
			count += n
		}
	}
	return count
}
