package client

import (
	"bufio"
	"net"
	"sync"
)

// gatherBytes is the most that a gatherer holds back.
const gatherBytes = 64 << 10

// A gatherer joins the writes between hold and release. The WebSocket library
// flushes every message, and a system call for each costs more than all else.
type gatherer struct {
	net.Conn
	mu      sync.Mutex
	holding bool
	buffer  *bufio.Writer
}

func (g *gatherer) Write(p []byte) (int, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	n, err := g.buffer.Write(p)
	if err == nil && !g.holding {
		err = g.buffer.Flush()
	}
	return n, err
}

func (g *gatherer) hold() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.holding = true
}

func (g *gatherer) release() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.holding = false
	return g.buffer.Flush()
}
