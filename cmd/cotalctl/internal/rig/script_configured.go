//go:build integration

package rig

import (
	"slices"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/spaceservers"
)

// configured FILE VAR…: run a server on each configuration until the script ends, and put its host and port into its VAR. Several
// servers must form a cluster that trusts ./.cotal, and the command waits until it is ready.
func ConfiguredServer(ts *testscript.TestScript, neg bool, args []string) {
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
		d := natstest.Must(keydir.Open(ts.MkAbs(".cotal")))(t)
		natstest.AwaitReady(t, natstest.Nodes(servers...), spaceservers.Users(t, d)...)
	}
}
