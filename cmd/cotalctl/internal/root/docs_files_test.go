package root_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/doctorcmd"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire"
)

// TestFileLimits checks that docs/files.md states the limits of the code. The audit's limits have their own test.
func TestFileLimits(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../../docs/files.md")
	natstest.OK(t, err)
	for _, row := range []string{
		fmt.Sprintf("| parameters, serve file, each file of a contract | %d MiB, %d levels |", source.MaxBytes>>20, source.MaxDepth),
		fmt.Sprintf("| registry of commands; credential to connect with or to revoke | %d MiB |", source.MaxBytes>>20),
		fmt.Sprintf("| capability handle | %d KiB |", wire.MaxHandleBytes>>10),
		fmt.Sprintf("| snapshot of the doctor | %d MiB |", doctorcmd.MaxSnapshot>>20),
	} {
		if !strings.Contains(string(page), row) {
			t.Errorf("docs/files.md has no row %q", row)
		}
	}
}
