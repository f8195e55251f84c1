package socket

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// upgrade gives the WebSocket library a transport in place of the bare connection.
type upgrade struct {
	http.ResponseWriter
	transport *transport
}

func (u *upgrade) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, rw, err := http.NewResponseController(u.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	u.transport = &transport{Conn: conn}
	u.transport.heard.set()
	return u.transport, bufio.NewReadWriter(rw.Reader, bufio.NewWriterSize(u.transport, 512)), nil
}

// transport notes when the client last sent and read, joins frames into one write, and closes without a reset.
type transport struct {
	net.Conn
	heard   moment
	writing moment // when the write in progress began

	mu    sync.Mutex
	batch *bufio.Writer // nil outside of join
}

var batches = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 32<<10) }}

func (t *transport) Read(p []byte) (int, error) {
	n, err := t.Conn.Read(p)
	t.heard.set()
	return n, err
}

func (t *transport) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.batch != nil {
		return t.batch.Write(p)
	}
	return timed{t}.Write(p)
}

type timed struct{ *transport }

func (t timed) Write(p []byte) (int, error) {
	t.writing.set()
	defer t.writing.clear()
	return t.Conn.Write(p)
}

// join sends what write writes with few system calls. Only one runs at a time.
func (t *transport) join(write func() error) error {
	batch := batches.Get().(*bufio.Writer)
	batch.Reset(timed{t})
	t.mu.Lock()
	t.batch = batch
	t.mu.Unlock()

	err := write()

	t.mu.Lock()
	defer t.mu.Unlock()
	if flushed := batch.Flush(); err == nil {
		err = flushed
	}
	t.batch = nil
	batch.Reset(nil)
	batches.Put(batch)
	return err
}

// Close only interrupts the library's reads and writes. cut closes the connection.
func (t *transport) Close() error { return t.SetDeadline(time.Unix(1, 0)) }

// linger reads until the client has closed, or until cut. If the client sent to a closed connection, the reset would discard
// what it has not read yet, and with it the last frame.
func (t *transport) linger() {
	if t.SetDeadline(time.Time{}) == nil {
		_, _ = io.Copy(io.Discard, t.Conn)
	}
}

func (t *transport) cut() { _ = t.Conn.Close() }

// moment is a time on the monotonic clock that goroutines share.
type moment struct{ at atomic.Pointer[time.Time] }

func (m *moment) set()   { m.at.Store(new(time.Now())) }
func (m *moment) clear() { m.at.Store(nil) }

// age is 0 for a cleared moment.
func (m *moment) age() time.Duration {
	if at := m.at.Load(); at != nil {
		return time.Since(*at)
	}
	return 0
}
