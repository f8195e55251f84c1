package client

import (
	"bufio"
	"net"
	"sync"
)

// batchBytes is the size of a batchWriter's buffer.
const gatherBytes = 64 << 10

// A batchWriter buffers the writes between hold and release. The WebSocket library flushes every message, and one system call per message
// would dominate the cost.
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
