//go:build integration

package root

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// cluster runs three servers that trust one directory, each with its own stores. It returns them and their client URLs once they are ready.
func cluster(t *testing.T, d *keydir.Dir) ([]*server.Server, string) {
	t.Helper()
	plan := spaceservers.Plan(t, d, 3)
	config := plan.Config
	plan.Config = func(at natstest.Place, store string) string { return withoutSync(config(at, store)) }
	started := natstest.StartServers(t, plan)
	var servers []*server.Server
	for _, s := range started.Embedded {
		nodeOpts.Store(s.Server, s.Options())
		servers = append(servers, s.Server)
	}
	return servers, started.URL()
}

// withoutSync keeps a server's resolver from synchronizing, so that a test can give one server another JWT.
func withoutSync(config string) string {
	return strings.Replace(config, `interval: "2s"`, `interval: "1h"`, 1)
}

// nodeOpts are the options that each server of cluster and startNode was started with, for a reload.
var nodeOpts sync.Map // maps each *server.Server to its *server.Options

// startNode starts a server that is stopped with the test.
func startNode(t *testing.T, opts *server.Options) *server.Server {
	t.Helper()
	s := natstest.Run(t, opts)
	nodeOpts.Store(s.Server, s.Options())
	return s.Server
}

// nodeOptions returns the directory's server configuration, with separate stores. Its resolver does not sync.
func nodeOptions(t *testing.T, d *keydir.Dir, name string) *server.Options {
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

// TestCluster checks that --replicas 3 replicates everything but an agent's own durables, and that later runs change nothing.
func TestCluster(t *testing.T) {
	t.Parallel()
	dir, d := provisioned(t, "first")
	_, urls := cluster(t, d)
	space := []string{"provision", "space", "main", "--dir", dir, "--server", urls, "--timeout", patience.String(), "-o", "json"}
	out, _ := command(t, 0, append(space, "--replicas", "3")...)
	readPlan(t, out)
	out, _ = command(t, 0, append(space, "--replicas", "3")...)
	wantOnlyNone(t, out)
	out, _ = command(t, 0, space...) // the space remembers its replicas
	wantOnlyNone(t, out)
	on := []string{"--server", urls, "--timeout", patience.String(), "-o", "json"}
	out, _ = command(t, 0, principalArgs("provision", dir, on...)...)
	readPlan(t, out)
	out, _ = command(t, 0, principalArgs("provision", dir, on...)...)
	wantOnlyNone(t, out)

	streams, consumers := 0, 0
	for _, account := range []string{"", "authority"} { // the accounts of the default topology
		js := admin(t, d, urls, "main", account)
		for s := range js.StreamsInfo() {
			streams++
			if s.Config.Replicas != 3 || s.Cluster == nil || len(s.Cluster.Replicas) != 2 {
				t.Errorf("stream %s: num_replicas %d, cluster %+v, want 3", s.Config.Name, s.Config.Replicas, s.Cluster)
			}
			for c := range js.ConsumersInfo(s.Config.Name) {
				consumers++
				want := 2
				if strings.HasPrefix(c.Name, "dm_") { // dlv_ has the replicas of its stream, as interest retention requires
					want = 0
				}
				if c.Cluster == nil || len(c.Cluster.Replicas) != want {
					t.Errorf("consumer %s/%s: cluster %+v, want %d replicas beside its leader", s.Config.Name, c.Name, c.Cluster, want)
				}
			}
		}
	}
	if streams != 23 || consumers != 5 { // the consumers are fanout, reader, dm_, dlv_ and svc_
		t.Errorf("got %d streams and %d consumers, want 23 and 5", streams, consumers)
	}
	out, stderr := command(t, 3, append(space, "--replicas", "1")...)
	if readPlan(t, out).Applied || !strings.Contains(stderr, "nothing was applied") {
		t.Errorf("fewer replicas of what is create-or-verify: got %s%s, want a refusal", out, stderr)
	}
}
