package cotaltest

import (
	"bytes"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/issuer"
)

// Breaker is a proxy between a process and the servers. It stops all of the process's connections just before a chosen write, so that the
// process looks killed or frozen to the servers.
//
// A write is any publish except a JetStream read, an answer to a call, a heartbeat, or a -NAK or +WPI. An acknowledgement counts as a write.
type Breaker struct {
	mu      sync.Mutex
	conns   []net.Conn
	writes  []string
	left    int // writes left until the breaker trips; 0 means never
	freeze  bool
	held    []func() // writes that wait for Thaw
	thawed  bool
	tripped chan struct{}
}

// NewBreaker returns a breaker that lets everything pass until it is set.
func NewBreaker() *Breaker {
	return &Breaker{tripped: make(chan struct{})}
}

// Option sends a connection through the breaker.
func (b *Breaker) Option() nats.Option { return nats.SetCustomDialer(b) }

// KillBefore closes every connection just before the nth write from now, and refuses new connections.
func (b *Breaker) KillBefore(n int) { b.set(n, false) }

// FreezeBefore holds the nth write from now, and all that is sent after it, until [Breaker.Thaw].
func (b *Breaker) FreezeBefore(n int) { b.set(n, true) }

func (b *Breaker) set(n int, freeze bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.left, b.freeze, b.writes = n, freeze, nil
}

// Disarm keeps a breaker that has not tripped from doing so.
func (b *Breaker) Disarm() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.left = 0
}

// Thaw sends what was held.
func (b *Breaker) Thaw() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, write := range b.held {
		write()
	}
	b.held, b.thawed = nil, true
}

// Tripped is closed when the process attempts the write chosen by KillBefore or FreezeBefore.
func (b *Breaker) Tripped() <-chan struct{} { return b.tripped }

// Writes returns the subjects of the writes since the breaker was made or set, up to the one that tripped it.
func (b *Breaker) Writes() []string {
	b.mu.Lock()
	defer b.mu.Unlock()
	return slices.Clone(b.writes)
}

// Dial implements nats.CustomDialer.
func (b *Breaker) Dial(network, address string) (net.Conn, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if closed(b.tripped) && !b.freeze {
		return nil, net.ErrClosed
	}
	conn, err := net.Dial(network, address)
	if err != nil {
		return nil, err
	}
	b.conns = append(b.conns, conn)
	return &breakerConn{conn, b}, nil
}

func closed(ch chan struct{}) bool {
	select {
	case <-ch:
		return true
	default:
		return false
	}
}

type breakerConn struct {
	net.Conn
	b *Breaker
}

// Write assumes that data contains whole protocol operations, as nats.go writes them. It does not block while frozen: nats.go would
// stop reading at the server's next PING, and a call that has long timed out would arrive after the thaw with all of its deadline.
func (c *breakerConn) Write(data []byte) (int, error) {
	c.b.mu.Lock()
	defer c.b.mu.Unlock()
	n, err := c.b.pass(c.Conn, data)
	if err != nil || n == len(data) {
		return n, err
	}
	rest := slices.Clone(data[n:])
	c.b.held = append(c.b.held, func() { _, _ = c.Conn.Write(rest) }) // the reader notices a closed connection
	return len(data), nil
}

// pass forwards the data up to the chosen write.
func (b *Breaker) pass(conn net.Conn, data []byte) (int, error) {
	if closed(b.tripped) && b.freeze && !b.thawed {
		return 0, nil
	}
	for at := 0; at < len(data) && !closed(b.tripped); {
		size, subject := nextOp(data[at:])
		if subject != "" {
			b.writes = append(b.writes, subject)
			if b.left--; b.left == 0 {
				return b.trip(conn, data[:at])
			}
		}
		at += size
	}
	return conn.Write(data)
}

func (b *Breaker) trip(conn net.Conn, before []byte) (int, error) {
	n, err := conn.Write(before)
	if close(b.tripped); b.freeze {
		return n, err
	}
	for _, conn := range b.conns {
		conn.Close()
	}
	return n, net.ErrClosed
}

// nextOp returns the length of the first operation, and its subject if it is a write.
func nextOp(data []byte) (size int, subject string) {
	line, rest, _ := bytes.Cut(data, []byte("\r\n"))
	fields := strings.Fields(string(line))
	if len(fields) < 3 || fields[0] != "PUB" && fields[0] != "HPUB" {
		return len(line) + 2, ""
	}
	payload, _ := strconv.Atoi(fields[len(fields)-1])
	size, subject = len(line)+2+payload+2, fields[1]
	for _, read := range []string{".MSG.GET.", ".DIRECT.GET.", ".INFO.", ".MSG.NEXT.", ".ep.reply.", issuer.Beat} {
		if strings.Contains(subject, read) {
			return size, ""
		}
	}
	if bytes.HasPrefix(rest, []byte("-NAK")) || bytes.HasPrefix(rest, []byte("+WPI")) {
		return size, ""
	}
	return size, subject
}
