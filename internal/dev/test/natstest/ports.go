package natstest

import (
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
)

// nextPort cycles through ports below the ephemeral range, so that no outgoing connection takes a port between the probe and the server's
// listen. The random start keeps concurrent test binaries apart.
var nextPort = startPort()

func startPort() *atomic.Int64 {
	var n atomic.Int64
	n.Store(rand.Int64N(portSpan))
	return &n
}

const firstPort, portSpan = 10_000, 20_000

// FreePorts returns ports that were free a moment ago: a cluster needs the addresses of its routes before it starts.
func FreePorts(t testing.TB, n int) []int {
	t.Helper()
	var ports []int
	for range portSpan {
		port := firstPort + int(nextPort.Add(1)%portSpan)
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			continue
		}
		l.Close()
		if ports = append(ports, port); len(ports) == n {
			return ports
		}
	}
	t.Fatalf("free ports: got %d, want %d", len(ports), n)
	return nil
}
