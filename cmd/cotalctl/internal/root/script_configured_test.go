//go:build integration

package root

import (
	"slices"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// configured FILE VAR…: run a server on each configuration until the script ends, and put its host and port into its VAR. Several
// servers must form a cluster, and the command waits for its JetStream leader.
func configuredServer(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 || len(args)%2 != 0 {
		ts.Fatalf("usage: configured FILE VAR [FILE VAR...]")
	}
	t := ts.Value("T").(testing.TB)
	var servers []*server.Server
	for pair := range slices.Chunk(args, 2) {
		s := natstest.StartConfigured(t, ts.MkAbs(pair[0]))
		ts.Setenv(pair[1], s.Addr().String())
		servers = append(servers, s)
	}
	if len(servers) > 1 {
		natstest.AwaitLeader(t, servers)
	}
}
