//go:build integration && clients

package root_test

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

// TestClientScripts runs the scripts that need Python.
func TestClientScripts(t *testing.T) {
	t.Parallel()
	testscript.Run(t, rig.LiveParams(t, rig.ScriptsDir+"/clients"))
}
