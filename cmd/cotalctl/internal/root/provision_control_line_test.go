//go:build integration

package root_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestControlLineIsNamed provisions on a server whose max_control_line is too small. The doctor reports that; with --skip-doctor, the error
// names a limit that works.
func TestControlLineIsNamed(t *testing.T) {
	t.Parallel()
	dir, d := rig.Provisioned(t, "main")
	opts := rig.NodeOptions(t, d, "n1")
	opts.MaxControlLine = 2048
	asked := opts.Clone()
	s := rig.StartNode(t, opts)
	provision := []string{"provision", "space", "main", "--dir", dir, "--server", s.ClientURL(), "--timeout", rig.Patience.String()}
	if _, stderr := rig.Command(t, 3, provision...); !strings.Contains(stderr, "FAIL D004 max_control_line on n1: 2048 (expected: >= ") {
		t.Errorf("the doctor, got:\n%s", stderr)
	}
	provision = append(provision, "--skip-doctor", "what the server itself says is looked at")
	_, stderr := rig.Command(t, 1, provision...)
	m := regexp.MustCompile(`(?:larger than the server's max_control_line: it has (\d+) bytes|a CONNECT line of (\d+) bytes was being written)`).FindStringSubmatch(stderr)
	hint := regexp.MustCompile(`hint: set max_control_line to at least (\d+) on every server`).FindStringSubmatch(stderr)
	if m == nil || hint == nil {
		t.Fatalf("the refused login, got:\n%s", stderr)
	}
	var line, bound int
	if _, err := fmt.Sscan(m[1]+m[2]+" "+hint[1], &line, &bound); err != nil || line <= 2048 || bound != line+1024 {
		t.Fatalf("line of %d bytes, bound %d, %v, want more than 2048 and 1024 more", line, bound, err)
	}
	asked.MaxControlLine = int32(line + 1024)
	natstest.OK(t, s.ReloadOptions(asked))
	rig.Command(t, 0, provision...)
}
