//go:build integration

package imports_test

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var startsGo = regexp.MustCompile(`exec\.Command(\(|Context\(\S+ )"go"|(?m:^(exec|exits \d) go )`)

// TestOnlyBinariesStartGo keeps a pass true: Go's test cache does not see what a child go command reads.
func TestOnlyBinariesStartGo(t *testing.T) {
	tree := os.DirFS(root(t))
	var found []string
	err := fs.WalkDir(tree, ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && path != "." && (d.Name()[0] == '.' || slices.Contains([]string{"bin", "node_modules"}, d.Name())):
			return fs.SkipDir
		case !strings.HasSuffix(path, ".go") && !strings.HasSuffix(path, ".txtar"):
			return nil
		}
		text, err := fs.ReadFile(tree, path)
		if startsGo.Match(text) {
			found = append(found, path)
		}
		return err
	})
	want := []string{"internal/dev/test/binaries/gotool.go", "internal/dev/tools/gotest/main.go"}
	if diff := cmp.Diff(want, found); err != nil || diff != "" {
		t.Errorf("files that start the go command; use the package binaries: %v (-want +got):\n%s", err, diff)
	}
}
