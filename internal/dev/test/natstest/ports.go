package natstest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
)

const (
	// The ports lie below the ephemeral range, so that no outgoing connection takes one before its server listens.
	firstPort, blocks, blockSize = 10_000, 200, 100
	// restingPorts is how many ports of ended tests stay unused, because a client of such a test may still try to reconnect.
	restingPorts = 1000
)

// portPool hands out the ports of the blocks that it has claimed. It claims a block by listening on its first port until the process ends,
// so two test binaries never have the same one.
type portPool struct {
	mu              sync.Mutex
	claims          []net.Listener // kept, because the garbage collector would close them
	fresh, returned []int
}

var ownPorts portPool

// FreePorts returns free ports on loopback, which no other test gets until this one ends, not even in another process.
func FreePorts(t testing.TB, n int) []int {
	t.Helper()
	return ownPorts.take(t, n)
}

func (p *portPool) take(t testing.TB, n int) []int {
	t.Helper()
	p.mu.Lock()
	defer p.mu.Unlock()
	var ports []int
	for len(ports) < n {
		if len(p.fresh) == 0 && !p.refill() {
			t.Fatalf("free ports: got %d, want %d", len(ports), n)
		}
		port := p.fresh[0]
		p.fresh = p.fresh[1:]
		if isFree(t, port) {
			ports = append(ports, port)
		}
	}
	t.Cleanup(func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.returned = append(p.returned, ports...)
	})
	return slices.Clone(ports)
}

// refill adds fresh ports, and reports whether it found any.
func (p *portPool) refill() bool {
	if len(p.returned) > restingPorts {
		p.fresh = append(p.fresh, p.returned[0])
		p.returned = p.returned[1:]
		return true
	}
	for _, block := range rand.Perm(blocks) {
		first := firstPort + block*blockSize
		claim, err := net.Listen("tcp", loopback(first))
		if err != nil {
			continue
		}
		p.claims = append(p.claims, claim)
		for port := first + 1; port < first+blockSize; port++ {
			p.fresh = append(p.fresh, port)
		}
		return true
	}
	return false
}

// awaitPorts returns when a server can listen on the fixed ports of its options.
func awaitPorts(t testing.TB, o *server.Options) {
	t.Helper()
	for _, port := range []int{o.Port, o.HTTPPort, o.HTTPSPort, o.Cluster.Port, o.Gateway.Port, o.LeafNode.Port, o.Websocket.Port, o.MQTT.Port} {
		if port > 0 {
			awaitClosed(t, port)
		}
	}
}

// awaitClosed returns when the last copy of a listener is closed. A child that another test is just starting has copies of this process's
// sockets, until it has loaded its program. The check is a connection, because such a child could also copy a listener of the check.
func awaitClosed(t testing.TB, port int) {
	t.Helper()
	Until(t, fmt.Sprintf("the last listener on port %d to close", port), func() bool {
		conn, err := net.Dial("tcp", loopback(port))
		if err == nil {
			conn.Close()
		}
		return err != nil
	})
}

// isFree reports whether no other program listens on a port.
func isFree(t testing.TB, port int) bool {
	t.Helper()
	l, err := net.Listen("tcp", loopback(port))
	if err != nil {
		return false
	}
	l.Close()
	awaitClosed(t, port)
	return true
}

func loopback(port int) string { return fmt.Sprint("127.0.0.1:", port) }
