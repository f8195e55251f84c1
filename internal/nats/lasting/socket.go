package lasting

import (
	"cmp"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/retry"
)

// writeChunk is how much is written at once, so that a slow link shows progress within a large message.
const writeChunk = 128 << 10

var serverName = lazy.Regexp(`^INFO \{[^\n]*?"server_name":"([\w.:-]{1,64})"`)

// judged has a key for each *socket that has logged in, until soon after it is closed.
var judged sync.Map

// socket closes itself when its server is silent. That also frees a writer which the server has blocked, and with it the lock of nats.go.
//
// Any byte from the server is a sign of life, and so is a write that takes long and succeeds. It counts intervals and not the time, so a
// pause of this process is no silence.
type socket struct {
	net.Conn
	watch   *Watch
	address string
	opened  time.Time
	mute    *time.Timer // ends the wait for the first byte

	name     atomic.Pointer[string] // the server's, unless TLS or WebSocket hides its INFO
	heard    atomic.Int64           // when the last bytes came, as a time.Duration since opened; 0 before the first
	writing  atomic.Int64           // the time.Duration of the successful writes in this interval
	ready    atomic.Bool            // the login is over, and nothing was written since
	closed   atomic.Bool
	timedOut atomic.Bool // mute has closed it
	verdict  atomic.Pointer[SilentError]
}

// SetDeadline implements net.Conn. nats.go sets a deadline for the login, and clears it afterwards.
func (s *socket) SetDeadline(t time.Time) error {
	s.ready.Store(t.IsZero() && s.heard.Load() != 0 && s.watch.current.Load() != s)
	return s.Conn.SetDeadline(t)
}

// Read implements net.Conn.
func (s *socket) Read(p []byte) (int, error) {
	n, err := s.Conn.Read(p)
	if n > 0 && s.heard.Swap(int64(max(1, time.Since(s.opened)))) == 0 {
		s.mute.Stop()
		if found := serverName().FindSubmatch(p[:n]); found != nil {
			s.name.Store(new(string(found[1])))
		}
	}
	if err != nil && s.heard.Load() == 0 {
		silent.noteMute(s.address, s.opened)
	}
	return n, s.explained(err)
}

// Write implements net.Conn. The first data after the login shows that it has succeeded. After a refusal, only TLS writes: its
// closing alert counts as a login. That is harmless, because the server has answered, and the socket is closed next.
func (s *socket) Write(p []byte) (written int, err error) {
	if len(p) > 0 && s.ready.Swap(false) {
		s.watch.current.Store(s)
		silent.forget(s.address)
		s.noteAlive()
		judged.Store(s, nil)
		s.judge(s.heard.Load(), 0)
	}
	for written < len(p) && err == nil {
		began := time.Now()
		var n int
		n, err = s.Conn.Write(p[written:min(len(p), written+writeChunk)])
		written += n
		if err == nil {
			s.writing.Add(int64(time.Since(began)))
		}
	}
	return written, s.explained(err)
}

// Close implements net.Conn.
func (s *socket) Close() error {
	if !s.closed.Swap(true) && s.watch.current.Load() != s {
		s.watch.noteFailure(s.address, s.heard.Load() == 0)
	}
	s.mute.Stop()
	return s.Conn.Close()
}

func (s *socket) explained(err error) error {
	if verdict := s.verdict.Load(); err != nil && verdict != nil {
		return verdict
	}
	if err != nil && s.timedOut.Load() {
		return &net.OpError{Op: "read", Net: "tcp", Addr: s.RemoteAddr(), Err: os.ErrDeadlineExceeded}
	}
	return err
}

// judge looks at the next interval. quiet counts those before it that had no sign of life.
func (s *socket) judge(heard int64, quiet int) {
	interval := s.watch.options.PingInterval
	time.AfterFunc(retry.Aligned(interval), func() {
		now := s.heard.Load()
		slowLink := time.Duration(s.writing.Swap(0)) > interval/2
		switch {
		case s.closed.Load():
			judged.Delete(s)
		case now != heard || slowLink:
			s.noteAlive()
			s.judge(now, 0)
		case quiet+1 < quietIntervals:
			s.judge(now, quiet+1)
		default:
			judged.Delete(s)
			s.abandon()
		}
	})
}

// abandon makes the connection leave its server.
func (s *socket) abandon() {
	verdict := s.silence()
	s.verdict.Store(verdict)
	silent.note(verdict)
	_ = s.Close() // it fails only if nats.go has been quicker
}

func (s *socket) silence() *SilentError {
	e := &SilentError{Address: s.address, Since: s.opened.Add(time.Duration(s.heard.Load())), until: time.Now()}
	if name := s.name.Load(); name != nil {
		e.Name = *name
	}
	return e
}

// doubt returns nil unless the answer to a ping is overdue.
func (s *socket) doubt() *SilentError {
	now := s.silence()
	if s.closed.Load() || now.until.Sub(now.Since) <= s.watch.options.PingInterval+answerTime {
		return nil
	}
	return now
}

// Silence names the server of a connection if that has missed a ping, or was left for its silence and no other is found yet. Otherwise it
// returns nil. It does not block.
func Silence(nc *nats.Conn) error {
	s := socketOf(nc)
	if s == nil {
		return nil
	}
	if found := cmp.Or(s.verdict.Load(), s.doubt()); found != nil {
		return found
	}
	return nil
}

// answerTime is how long a server may take before it is named as the likely cause of a failure.
const answerTime = time.Second

// Ask is [Silence] after a ping of its own, for a caller that has just missed an answer.
func Ask(nc *nats.Conn) error {
	s := socketOf(nc)
	if err := Silence(nc); err != nil || s == nil || !s.ignoresPing(nc, answerTime) {
		return err
	}
	return s.silence()
}

// ignoresPing reports whether the socket has stayed open for the whole limit, and nothing has come.
func (s *socket) ignoresPing(nc *nats.Conn, limit time.Duration) bool {
	asked := time.Now()
	if answers(nc, limit) || s.closed.Load() {
		return false
	}
	return time.Since(asked) >= limit && s.silence().Since.Before(asked)
}
