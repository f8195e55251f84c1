//go:build integration

package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func TestRun(t *testing.T) {
	binaries.Uncached()
	for _, tt := range []struct {
		pkg, tests string
		passes     bool
		count      string
		cause      string // in the output, and in that of the command that repeats the failure
	}{
		{"sample", "Passes|ListedSkip", true, "1 passed, 0 failed, 1 skipped", ""},
		{"sample", "Nothing", false, "0 passed, 0 failed, 0 skipped", ""},
		{"sample", "Passes|OtherSkip", false, "1 passed, 1 failed, 0 skipped", "a program is missing"},
		{"sample", "Passes|Fails", false, "2 passed, 1 failed, 0 skipped", "a wrong result"},
		{"sample", "Panics", false, "0 passed, 1 failed, 0 skipped", "panic: in a goroutine"},
		{"broken", "Test", false, "0 passed, 1 failed, 0 skipped", "undefined: undeclared"},
	} {
		t.Run(tt.tests, func(t *testing.T) {
			report := filepath.Join(t.TempDir(), "step")
			must.OK(os.WriteFile(report+".skips", []byte("# a list\n\nTestListed.* # a reason\nOther\n"), 0o600))
			var out strings.Builder
			err := run(report+".skips", report, []string{"-v", "./testdata/" + tt.pkg, "-run", tt.tests}, &out)
			if (err == nil) != tt.passes || !strings.HasSuffix(out.String(), tt.count+"\n") {
				t.Errorf("got %v, want a pass: %t, and %s:\n%s", err, tt.passes, tt.count, &out)
			}
			again, _ := exec.Command("sh", report+".failed").CombinedOutput()
			for _, text := range []string{out.String(), string(again)} {
				if !strings.Contains(text, tt.cause) || strings.Contains(text, "the log of a pass") {
					t.Errorf("want %q, and nothing of a test that passes:\n%s", tt.cause, text)
				}
			}
		})
	}
}
