package docs

import (
	"bytes"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestNothingInstallsFromTheProxy reads the pages, examples, scripts and help texts. The module is not published, so the go command cannot
// fetch it at any version.
func TestNothingInstallsFromTheProxy(t *testing.T) {
	fetches := regexp.MustCompile(`cotalctl@latest|\bgo (install|get|run) .*github\.com/cotalctl/`)
	repo, read := os.DirFS(".."), 0
	err := fs.WalkDir(repo, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && slices.Contains([]string{".git", "bin", "dist", "node_modules", "testdata"}, entry.Name()):
			return fs.SkipDir
		case !entry.Type().IsRegular() || strings.HasSuffix(name, "_test.go"),
			!slices.Contains([]string{"", ".md", ".txt", ".yaml", ".yml", ".sh", ".go"}, path.Ext(name)):
			return nil
		}
		data, err := fs.ReadFile(repo, name)
		read++
		for line := range bytes.Lines(data) {
			if bytes.Contains(line, []byte("cotalctl")) && fetches.Match(line) {
				t.Errorf("%s: got %q, want an install from a clone", name, bytes.TrimSpace(line))
			}
		}
		return err
	})
	if err != nil || read < 100 {
		t.Fatalf("read %d files, want at least 100: %v", read, err)
	}
}
