package natstest

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
)

// StartStockAs is [StartStock] for a process with another name, which it gets from a link. It leaves the file as it is.
func StartStockAs(t testing.TB, name, config string) *Process {
	t.Helper()
	program := filepath.Join(t.TempDir(), name)
	OK(t, os.Symlink(Must(binaries.Server())(t), program))
	p := startProcess(t, Place{}, program, config)
	OK(t, p.awaitReady())
	return p
}
