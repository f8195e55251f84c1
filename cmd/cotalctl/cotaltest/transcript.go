package cotaltest

import (
	"net"
	"strings"
	"sync"

	"github.com/nats-io/nats.go"
)

// Transcript records the bytes that connections send to the servers. The zero value is ready to use.
type Transcript struct {
	mu   sync.Mutex
	sent strings.Builder
}

// Option makes the transcript record a connection.
func (r *Transcript) Option() nats.Option { return nats.SetCustomDialer(r) }

// Take returns what was sent since the last call.
func (r *Transcript) Take() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	defer r.sent.Reset()
	return r.sent.String()
}

// Dial implements nats.CustomDialer.
func (r *Transcript) Dial(network, address string) (net.Conn, error) {
	conn, err := net.Dial(network, address)
	if err != nil {
		return nil, err
	}
	return transcribedConn{conn, r}, nil
}

type transcribedConn struct {
	net.Conn
	r *Transcript
}

func (c transcribedConn) Write(data []byte) (int, error) {
	c.r.mu.Lock()
	c.r.sent.Write(data)
	c.r.mu.Unlock()
	return c.Conn.Write(data)
}
