//go:build integration

package root

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// configured FILE VAR: run a server on a configuration until the script ends, and put its host and port into VAR.
func configuredServer(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: configured FILE VAR")
	}
	ts.Setenv(args[1], natstest.StartConfigured(ts.Value("T").(testing.TB), ts.MkAbs(args[0])).Addr().String())
}
