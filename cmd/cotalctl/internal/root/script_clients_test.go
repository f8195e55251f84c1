//go:build integration && clients

package root

import (
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// TestClientScripts runs the scripts that need Python.
func TestClientScripts(t *testing.T) {
	t.Parallel()
	testscript.Run(t, liveParams(t, scriptsDir+"/clients"))
}
