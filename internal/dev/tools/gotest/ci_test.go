//go:build integration && unix

package main

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"
)

// TestCI runs the scripts of the folder .ci on made-up steps.
func TestCI(t *testing.T) {
	testscript.Run(t, testscript.Params{Dir: "testdata", RequireExplicitExec: true, Setup: func(env *testscript.Env) error {
		return os.CopyFS(filepath.Join(env.WorkDir, ".ci"), os.DirFS("../../../../.ci"))
	}})
}
