//go:build integration

package rig

import (
	"context"
	"crypto/rand"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

// SmallServer starts a server for the directory that has 10 MiB of disk.
func (p PolicyDir) SmallServer() *server.Server {
	p.Check(os.MkdirAll(p.Dir+"-store", 0o700))
	text := must.Get(must.Get(keydir.Open(p.Dir)).ServerConfig(keydir.ServerOptions{Port: -1, Store: p.Dir + "-store"}))
	o := &server.Options{NoSigs: true, NoLog: true}
	p.Check(o.ProcessConfigString(strings.Replace(string(text), "jetstream: {", "jetstream: {\nmax_file_store: 10485760", 1)))
	s := must.Get(server.NewServer(o))
	p.Cleanup(s.Shutdown)
	s.Start()
	if !s.ReadyForConnections(Patience) {
		p.Fatal("the server did not start")
	}
	return s
}

// Request builds the request for the policy shop, as apply does.
func (p PolicyDir) Request(policy string) target.Request {
	text := []byte("policy: shop\n" + policy)
	c, err := matrix.ParsePolicy("policy.yaml", text)
	p.Check(err)
	return target.Request{Policy: c, Text: text, Out: target.Out(p.Out()), Timeout: Patience,
		Context: Bounded(p), Now: time.Now, Rand: rand.Reader, Notes: io.Discard}
}

// HandOut copies a file that apply wrote, as its holder would.
func (p PolicyDir) HandOut(name string) string {
	p.Helper()
	text, err := os.ReadFile(filepath.Join(p.Out(), name))
	p.Check(err)
	file := filepath.Join(p.TempDir(), name)
	p.Check(os.WriteFile(file, text, 0o600))
	return file
}

// Overtaken lets another command run just before the directory is locked. The wait for the lock is the first to ask for the deadline.
type Overtaken struct {
	context.Context
	Other func()
}

func (c Overtaken) Deadline() (time.Time, bool) {
	c.Other()
	return c.Context.Deadline()
}
