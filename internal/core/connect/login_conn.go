package connect

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"sync/atomic"

	"github.com/cotalctl/cotalctl/internal/nats/natserr"
)

// maxFirstLine limits a server's INFO line, in bytes. nats.go would buffer an endless line until its timeout.
const maxFirstLine = 1 << 20

const ping, pong = "PING\r\n", "PONG\r\n"

// loginConn guards nats.go against three things that can go wrong before a login ends: an endless first line, a PING before the server's
// verdict, and a failed write that hides the verdict. It is not safe for concurrent reads.
type loginConn struct {
	net.Conn
	left     int                   // bytes left for the first line; 0 once it has ended
	answered func()                // called with the first bytes
	decided  bool                  // what follows the first line has been read
	over     *atomic.Bool          // the first login has ended
	hungUp   atomic.Pointer[error] // the failure of a write, which Read reports
}

// Write lets a login go on to read the verdict. A server hangs up as soon as it refuses a CONNECT, which may be before the client has
// written the PING behind it.
func (c *loginConn) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	if err == nil || c.over.Load() || !natserr.ClosedWhileWriting(err) {
		return n, err
	}
	c.hungUp.CompareAndSwap(nil, new(err))
	return len(p), nil
}

// Read implements net.Conn.
func (c *loginConn) Read(p []byte) (int, error) {
	n, err := c.read(p)
	if hungUp := c.hungUp.Load(); err != nil && hungUp != nil {
		return n, *hungUp
	}
	return n, err
}

func (c *loginConn) read(p []byte) (int, error) {
	switch {
	case c.left > 0:
		return c.readFirstLine(p)
	case !c.decided:
		c.decided = true
		return c.readVerdict(p)
	}
	return c.Conn.Read(p)
}

func (c *loginConn) readFirstLine(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && c.left == maxFirstLine {
		c.answered()
	}
	switch {
	case bytes.IndexByte(p[:n], '\n') >= 0:
		c.left = 0
	case n >= c.left:
		return 0, fmt.Errorf("the program at this address does not send the INFO line of a nats-server: its first line has more than %d bytes", maxFirstLine)
	default:
		c.left -= n
	}
	return n, err
}

// readVerdict reads the answer to CONNECT, and skips a PING before it, at which nats.go would give up. A server needs about two seconds to
// refuse an unknown account, or a login that its callout does not answer, and that is also when it sends its first PING.
//
// Inside TLS or WebSocket the PING cannot be seen here, and the login ends with a [natserr.SlowLogin].
func (c *loginConn) readVerdict(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if !bytes.HasPrefix(p[:n], []byte(ping)) {
		return n, err
	}
	n = copy(p, p[len(ping):n])
	if n == 0 {
		n, err = c.Conn.Read(p)
	}
	switch {
	case natserr.TimedOut(err): // the PING makes it a SlowLogin, which tells this server from a frozen one
		return copy(p, ping), nil
	case bytes.HasPrefix(p[:n], []byte(pong)): // the login is admitted, and the server counts unanswered PINGs
		_, err = io.WriteString(c.Conn, pong)
	}
	return n, err
}
