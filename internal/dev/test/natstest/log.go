package natstest

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
)

// Log collects text that other goroutines write.
type Log struct {
	mu   sync.Mutex
	text strings.Builder
}

// Write implements io.Writer.
func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// String returns what has been written.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

// Await returns when the log contains a text.
func (l *Log) Await(t testing.TB, want string) {
	t.Helper()
	Await(t, func() string {
		if got := l.String(); !strings.Contains(got, want) {
			return fmt.Sprintf("%q in the log:\n%s", want, got)
		}
		return ""
	})
}

// Warnings returns the warnings and errors that a server logs from now on.
func Warnings(s *server.Server) *Log {
	l := new(Log)
	var to io.Writer = l
	if before, ok := s.Logger().(warnings); ok {
		to = io.MultiWriter(before.to, l)
	}
	s.SetLogger(warnings{to}, false, false)
	return l
}

// showOnFailure puts the last lines of a server's log into the output of a test that fails.
func showOnFailure(t testing.TB, name string, log func() string) {
	const most = 40
	t.Cleanup(func() {
		if t.Failed() && log() != "" {
			lines := strings.Split(strings.TrimSpace(log()), "\n")
			t.Logf("the log of server %s ends with:\n%s", name, strings.Join(lines[max(0, len(lines)-most):], "\n"))
		}
	})
}

type warnings struct{ to io.Writer }

func (w warnings) Warnf(format string, v ...any)  { fmt.Fprintf(w.to, format+"\n", v...) }
func (w warnings) Errorf(format string, v ...any) { w.Warnf(format, v...) }
func (w warnings) Fatalf(format string, v ...any) { w.Warnf(format, v...) }
func (warnings) Noticef(string, ...any)           {}
func (warnings) Debugf(string, ...any)            {}
func (warnings) Tracef(string, ...any)            {}
