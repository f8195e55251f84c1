//go:build integration

package rig

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// Cluster runs three servers that trust one directory, each with its own stores. It returns them and their client URLs once they are ready.
func Cluster(t *testing.T, d *keydir.Dir) ([]*server.Server, string) {
	t.Helper()
	plan := spaceservers.Plan(t, d, 3)
	config := plan.Config
	plan.Config = func(at natstest.Place, store string) string { return withoutSync(config(at, store)) }
	started := natstest.StartServers(t, plan)
	var servers []*server.Server
	for _, s := range started.Embedded {
		NodeOpts.Store(s.Server, s.Options())
		servers = append(servers, s.Server)
	}
	return servers, started.URL()
}

// withoutSync keeps a server's resolver from synchronizing, so that a test can give one server another JWT.
func withoutSync(config string) string {
	return strings.Replace(config, `interval: "2s"`, `interval: "1h"`, 1)
}

// NodeOpts are the options that each server of cluster and StartNode was started with, for a reload.
var NodeOpts sync.Map // maps each *server.Server to its *server.Options

// StartNode starts a server that is stopped with the test.
func StartNode(t *testing.T, opts *server.Options) *server.Server {
	t.Helper()
	s := natstest.Run(t, opts)
	NodeOpts.Store(s.Server, s.Options())
	return s.Server
}

// NodeOptions returns the directory's server configuration, with separate stores. Its resolver does not sync.
func NodeOptions(t *testing.T, d *keydir.Dir, name string) *server.Options {
	t.Helper()
	text, err := d.ServerConfig(keydir.ServerOptions{Port: -1, ServerName: name})
	natstest.OK(t, err)
	stores := t.TempDir()
	own := strings.NewReplacer(fmt.Sprintf("dir: %q", filepath.Join(d.Path(), "resolver")), fmt.Sprintf("dir: %q", filepath.Join(stores, "resolver")),
		fmt.Sprintf("store_dir: %q", d.Path()), fmt.Sprintf("store_dir: %q", stores)).Replace(string(text))
	if strings.Count(own, stores) != 2 {
		t.Fatalf("the configuration names its stores otherwise:\n%s", text)
	}
	opts := &server.Options{}
	natstest.OK(t, opts.ProcessConfigString(withoutSync(own)))
	opts.NoSigs, opts.NoLog = true, true
	return opts
}

// NodeReload returns a copy of a server's options, to edit for a reload.
func NodeReload(t *testing.T, s *server.Server) *server.Options {
	t.Helper()
	opts, ok := NodeOpts.Load(s)
	if !ok {
		t.Fatal("a server that startNode did not start")
	}
	return opts.(*server.Options).Clone()
}

// ServerFlags returns the flags --server and --timeout.
func ServerFlags(url string) (f flags.ServerFlags) {
	f.Server, f.Timeout = url, flags.WaitFlag(Patience)
	return f
}
