// Package transport wraps the connection under a server-side WebSocket. It records the times of reads and writes, batches frames into
// one write, and closes without a TCP reset.
package transport

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// Upgrade gives the WebSocket library a Conn in place of the bare connection.
type Upgrade struct {
	http.ResponseWriter
	Conn *Conn // set by Hijack
}

// Hijack takes the connection from the HTTP server.
func (u *Upgrade) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	conn, rw, err := http.NewResponseController(u.ResponseWriter).Hijack()
	if err != nil {
		return nil, nil, err
	}
	u.Conn = &Conn{Conn: conn, unread: rw.Reader}
	u.Conn.Heard.Set()
	return u.Conn, bufio.NewReadWriter(rw.Reader, bufio.NewWriterSize(u.Conn, 512)), nil
}

// Conn is the connection below one WebSocket.
type Conn struct {
	net.Conn
	Heard     Moment // when the last read returned
	Receiving Moment // when the first byte arrived after the last call of Boundary
	Writing   Moment // when the write in progress began

	unread *bufio.Reader // the library's buffer

	mu    sync.Mutex
	batch *bufio.Writer // nil outside of Join
}

var batches = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, 32<<10) }}

func (t *Conn) Read(p []byte) (int, error) {
	n, err := t.Conn.Read(p)
	t.Heard.Set()
	if n > 0 && t.Receiving.at.Load() == nil {
		t.Receiving.Set()
	}
	return n, err
}

// Boundary records that the library has just finished reading a message. Only the reading goroutine may call it.
func (t *Conn) Boundary() {
	if t.unread.Buffered() > 0 {
		t.Receiving.Set()
	} else {
		t.Receiving.Clear()
	}
}

func (t *Conn) Write(p []byte) (int, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.batch != nil {
		return t.batch.Write(p)
	}
	return timed{t}.Write(p)
}

type timed struct{ *Conn }

func (t timed) Write(p []byte) (int, error) {
	t.Writing.Set()
	defer t.Writing.Clear()
	return t.Conn.Conn.Write(p)
}

// Join buffers the writes that write makes, to save system calls. It must not be called concurrently.
func (t *Conn) Join(write func() error) error {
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

// Close only interrupts the library's reads and writes. Cut closes the connection.
func (t *Conn) Close() error { return t.SetDeadline(time.Unix(1, 0)) }

// Linger discards input until the client closes, or until Cut. Closing earlier could cause a TCP reset, which would discard the last frame
// before the client reads it.
func (t *Conn) Linger() {
	if t.SetDeadline(time.Time{}) == nil {
		_, _ = io.Copy(io.Discard, t.Conn)
	}
}

// Cut closes the connection.
func (t *Conn) Cut() { _ = t.Conn.Close() }

// Moment is a time on the monotonic clock that goroutines share.
type Moment struct{ at atomic.Pointer[time.Time] }

// Set stores the current time.
func (m *Moment) Set() { m.at.Store(new(time.Now())) }

// Clear forgets the time.
func (m *Moment) Clear() { m.at.Store(nil) }

// Age returns the time since Set, or 0 after Clear.
func (m *Moment) Age() time.Duration {
	if at := m.at.Load(); at != nil {
		return time.Since(*at)
	}
	return 0
}
