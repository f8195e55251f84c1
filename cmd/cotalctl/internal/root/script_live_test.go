//go:build integration

package root_test

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

// TestLiveScripts runs the scripts that start a broker or a daemon, or that are slow.
func TestLiveScripts(t *testing.T) {
	t.Parallel()
	testscript.Run(t, rig.LiveParams(t, rig.ScriptsDir+"/live"))
}
