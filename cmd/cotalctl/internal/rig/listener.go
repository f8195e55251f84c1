//go:build integration

package rig

import (
	"net"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// ServeEach listens on loopback until the test ends, and calls handle in a goroutine of its own for each connection.
func ServeEach(t testing.TB, handle func(client net.Conn)) (address string) {
	listener := natstest.Must(net.Listen("tcp", "127.0.0.1:0"))(t)
	t.Cleanup(func() { listener.Close() })
	go func() {
		for {
			client, err := listener.Accept()
			if err != nil {
				return
			}
			go handle(client)
		}
	}()
	return listener.Addr().String()
}
