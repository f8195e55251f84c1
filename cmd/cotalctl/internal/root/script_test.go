package root_test

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

// TestScripts runs the scripts of testdata/script. They have no command that keeps a process running; see TestLiveScripts for those.
// "exits N cmd…" asserts an exact exit code, which the built-in exec cannot.
func TestScripts(t *testing.T) {
	t.Parallel()
	testscript.Run(t, rig.ScriptParams(t, rig.ScriptsDir))
}
