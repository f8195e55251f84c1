package binaries_test

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// The go command is the oracle, because Uncached rests on a detail of its cache.
func TestUncached(t *testing.T) {
	for test, want := range map[string]bool{"TestPlain": true, "TestChild": false} {
		var out []byte
		for range 2 {
			cmd := binaries.Go("test", "-run", test, "./testdata/cached")
			cmd.Stderr = t.Output()
			out = must.Get(cmd.Output())
		}
		if got := strings.Contains(string(out), "(cached)"); got != want {
			t.Errorf("%s: the second run printed %q, want cached: %t", test, out, want)
		}
	}
}

// The other tests of the quick tier call the commands without the function main.
func TestCotalctlStarts(t *testing.T) {
	for _, tt := range []struct {
		arg, says string
		code      int
	}{{"--version", "cotalctl ", 0}, {"--nonsense", "cotalctl: error: ", 2}} {
		cmd := exec.Command(must.Get(binaries.Cotalctl()), tt.arg)
		out, err := cmd.CombinedOutput()
		if cmd.ProcessState.ExitCode() != tt.code || !strings.HasPrefix(string(out), tt.says) {
			t.Errorf("cotalctl %s: got %v and %q, want the exit code %d and %q", tt.arg, err, out, tt.code, tt.says)
		}
	}
}
