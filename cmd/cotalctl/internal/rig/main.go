package rig

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/cli/app"
)

// Programs are the names under which the test binary is on PATH. Files with a build tag add their own.
var Programs = map[string]func(){
	"watched":  runWatched,
	"cotalctl": func() { os.Exit(root.Run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr)) },
}

// Main runs the tests of a package, with the [Programs] on PATH.
func Main(m *testing.M) { testscript.Main(isolated{m}, Programs) }

// isolated keeps the user's own settings away from the test process.
type isolated struct{ *testing.M }

func (m isolated) Run() int {
	for _, setting := range os.Environ() {
		name, _, _ := strings.Cut(setting, "=")
		if family, _, _ := strings.Cut(name, "_"); slices.Contains([]string{"COTALCTL", "NATS", "AEP"}, family) {
			os.Unsetenv(name)
		}
	}
	os.Setenv(app.QuietVariable, "3s") // a busy machine makes any step slow
	return m.M.Run()
}
