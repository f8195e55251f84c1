package files_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

func TestFileThatAnotherHandleHasOpen(t *testing.T) {
	for _, c := range []struct {
		name, want string
		change     func(path string) error
	}{
		{"Replace", "new", func(path string) error { return files.Replace(path, []byte("new")) }},
		{"Rewrite", "new", func(path string) error { return files.Rewrite(path, []byte("new")) }},
		{"Write", "new", func(path string) error { return files.Write(path, 0o644, strings.NewReader("new")) }},
		{"Remove", "", files.Remove},
	} {
		synctest.Test(t, func(t *testing.T) {
			dir := t.TempDir()
			path := filepath.Join(dir, "f")
			must.OK(files.Replace(path, []byte("old")))
			reader := must.Get(os.Open(path))
			defer reader.Close()

			err := c.change(path)
			entries := must.Get(os.ReadDir(dir))
			if got, _ := os.ReadFile(path); err == nil || string(got) != "old" || len(entries) != 1 {
				t.Errorf("%s while it stays open: got %v and %q in %v, want an error and the old file alone", c.name, err, got, entries)
			}

			time.AfterFunc(time.Second, func() { reader.Close() })
			err = c.change(path)
			if got, _ := os.ReadFile(path); err != nil || string(got) != c.want {
				t.Errorf("%s when it is closed after a second: got %v and %q, want %q", c.name, err, got, c.want)
			}
		})
	}
}
