//go:build integration

package programs

import (
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cotaltest"
)

// TestChildDiesWithTheManager starts the parent without a process group, so that only the kernel can end the child.
func TestChildDiesWithTheManager(t *testing.T) {
	starts := filepath.Join(t.TempDir(), "starts")
	parent := cotaltest.Must(listed("parent", "parent", starts).command("", io.Discard))(t)
	parent.SysProcAttr, parent.Env = nil, append(parent.Env, "TMPDIR="+t.TempDir())
	cotaltest.OK(t, parent.Start())
	cotaltest.Await(t, "both starts", func() bool { return len(pids(starts)) == 2 })
	runs := func() bool {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pids(starts)[1]))
		return err == nil && !strings.Contains(string(stat), ") Z ")
	}
	equal(t, "the child runs", runs(), true)
	cotaltest.OK(t, parent.Process.Kill())
	_ = parent.Wait()
	cotaltest.Await(t, "the child's death", func() bool { return !runs() })
}
