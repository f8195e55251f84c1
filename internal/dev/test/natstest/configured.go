package natstest

import (
	"bytes"
	"io"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
)

// StartConfigured runs a server in this process on a configuration file, which should say "listen: 127.0.0.1:-1". Its method Reload
// reads the file again.
func StartConfigured(t testing.TB, path string) *server.Server {
	t.Helper()
	opts := Must(server.ProcessConfigFile(path))(t)
	opts.NoLog = true
	return Run(t, opts).Server
}

// Reloader returns a writer that acts as an administrator: it reloads the servers whenever "--signal reload" is written to it.
func Reloader(t testing.TB, servers ...*server.Server) io.Writer { return reloader{t, servers} }

type reloader struct {
	t       testing.TB
	servers []*server.Server
}

// Write implements io.Writer.
func (r reloader) Write(text []byte) (int, error) {
	if bytes.Contains(text, []byte("--signal reload")) {
		for _, s := range r.servers {
			if err := s.Reload(); err != nil {
				r.t.Errorf("reload %s: %v", s.Name(), err)
			}
		}
	}
	return len(text), nil
}
