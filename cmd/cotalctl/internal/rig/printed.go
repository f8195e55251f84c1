//go:build integration

package rig

import (
	"bytes"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// PrintedValues returns the groups of a pattern, which must match the output.
func PrintedValues(t testing.TB, output, pattern string) []string {
	t.Helper()
	m := regexp.MustCompile("(?m)" + pattern).FindStringSubmatch(output)
	if m == nil {
		t.Fatalf("want %s in:\n%s", pattern, output)
	}
	return m[1:]
}

// ReplaceInFile replaces the first match of a pattern. There must be one.
func ReplaceInFile(t testing.TB, path, pattern, with string) {
	t.Helper()
	text := string(natstest.Must(os.ReadFile(path))(t))
	old := PrintedValues(t, text, "("+pattern+")")[0]
	natstest.OK(t, os.WriteFile(path, []byte(strings.Replace(text, old, with, 1)), 0o600))
}

// WantText runs a command and returns its output. That must match each pattern, and none of those that begin with "!".
func WantText(t *testing.T, code int, args []string, patterns ...string) string {
	t.Helper()
	var out bytes.Buffer
	got := root.Run(args, strings.NewReader(""), &out, &out)
	t.Logf("%q: exit %d\n%s", args, got, &out)
	if got != code {
		t.Errorf("got exit %d, want %d", got, code)
	}
	for _, pattern := range append(patterns, "!:pw@") {
		expr, absent := strings.CutPrefix(pattern, "!")
		if regexp.MustCompile("(?m)"+expr).Match(out.Bytes()) == absent {
			t.Errorf("want %q", pattern)
		}
	}
	return out.String()
}
