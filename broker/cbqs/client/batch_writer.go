package client

import (
	"bufio"
	"net"
	"sync"
)

// batchBytes is the size of a batchWriter's buffer.
const batchBytes = 64 << 10

// A batchWriter buffers the writes between hold and release. The WebSocket library flushes every message, and one system call per message
// would dominate the cost.
type batchWriter struct {
	net.Conn
	mu      sync.Mutex
	holding bool
	buffer  *bufio.Writer
}

func (w *batchWriter) Write(p []byte) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	n, err := w.buffer.Write(p)
	if err == nil && !w.holding {
		err = w.buffer.Flush()
	}
	return n, err
}

func (w *batchWriter) hold() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.holding = true
}

func (w *batchWriter) release() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.holding = false
	return w.buffer.Flush()
}
