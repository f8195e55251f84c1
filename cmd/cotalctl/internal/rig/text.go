package rig

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// KeptFile writes a file, and returns its path.
func KeptFile(t *testing.T, name, text string) string {
	path := filepath.Join(t.TempDir(), name)
	must.OK(os.WriteFile(path, []byte(text), 0o600))
	return path
}

// WantMatch checks whether a text matches a pattern.
func WantMatch(t *testing.T, text, pattern string, want bool) {
	t.Helper()
	if regexp.MustCompile(pattern).MatchString(text) != want {
		t.Errorf("want a match of %q to be %v in:\n%s", pattern, want, text)
	}
}

// ReadText returns the text of a file.
func ReadText(t *testing.T, name string) string {
	t.Helper()
	data, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}
