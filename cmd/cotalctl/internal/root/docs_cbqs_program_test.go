//go:build integration

package root_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestCBQSReferenceProgramCompiles(t *testing.T) {
	t.Parallel()
	_, program, _ := strings.Cut(cbqsReference(t), "```go\n")
	program, _, _ = strings.Cut(program, "```")
	file := filepath.Join(t.TempDir(), "main.go")
	natstest.OK(t, os.WriteFile(file, []byte(program), 0o600))
	if out, err := binaries.Go("build", "-o", os.DevNull, file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
