//go:build integration

package root_test

import (
	"strconv"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestPlatform applies examples/platform. Its script has the commands of TestProgramScripts, and servers.
func TestPlatform(t *testing.T) {
	t.Parallel()
	params := stageParams(t, rig.ScriptsDir+"/platform")
	params.Cmds["servers"] = onStage(3, (*stage).serversOfState)
	testscript.Run(t, params)
}

// servers N STATE VAR: run N servers that trust a shared state. VAR gets the URL of the first, so that no client waits for a route.
func (s *stage) serversOfState(ts *testscript.TestScript, args []string) error {
	size, err := strconv.Atoi(args[0])
	if err != nil {
		return err
	}
	config := func(at natstest.Place, store string) string {
		ts.Check(ts.Exec("cotalctl", "broker", "config", "--dir", args[1], "--name", at.Name, "--listen", at.Address(), "--store", store))
		return ts.ReadFile("stdout")
	}
	started := natstest.StartServers(s, natstest.Plan{Size: size, Config: config, Users: func() []natstest.Creds { return nil }})
	ts.Setenv(args[2], started.Embedded[0].URL())
	return nil
}
