package natstest

import (
	"net"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
)

// Pools share nothing but the machine's ports, like test binaries. Without claims, two of so many would pick the same block.
func TestPoolsShareNoPort(t *testing.T) {
	pools, seen := make([]portPool, 50), map[int]bool{}
	for i := range pools {
		for _, port := range pools[i].take(t, 2) {
			if seen[port] {
				t.Errorf("port %d was handed out twice", port)
			}
			seen[port] = true
		}
	}
	for i := range pools {
		for _, claim := range pools[i].claims {
			claim.Close()
		}
	}
}

// The listener stands for the copy that a starting child has of a stopped server's socket. It closes when it is first asked.
func TestRunOutlastsAnOldListener(t *testing.T) {
	for name, port := range map[string]func(*server.Options) *int{
		"clients":    func(o *server.Options) *int { return &o.Port },
		"monitoring": func(o *server.Options) *int { return &o.HTTPPort },
		"routes":     func(o *server.Options) *int { return &o.Cluster.Port },
		"leaf nodes": func(o *server.Options) *int { return &o.LeafNode.Port },
	} {
		t.Run(name, func(t *testing.T) {
			const host = "127.0.0.1"
			options := &server.Options{Host: host, Port: -1, HTTPHost: host}
			options.Cluster.Host = host
			options.LeafNode.Host = host
			*port(options) = FreePorts(t, 1)[0]
			address := loopback(*port(options))
			old := Must(net.Listen("tcp", address))(t)
			go func() {
				defer old.Close()
				if conn, err := old.Accept(); err == nil {
					conn.Close()
				}
			}()
			Run(t, options)
			Must(net.Dial("tcp", address))(t).Close()
		})
	}
}
