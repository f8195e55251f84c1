package show

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestAlias(t *testing.T) {
	root := t.TempDir()
	at := func(path string) string { return filepath.Join(root, filepath.FromSlash(path)) }
	for _, folder := range []string{"now/dir/keys", "now/out/shop"} {
		if err := os.MkdirAll(at(folder), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, folder := range []string{"gone/dir", "gone", "now/dir", "now"} {
		Alias(at(folder), "state")
	}
	for path, name := range map[string]string{at("now/dir"): "state", at("now/dir/keys"): "state/keys", at("now/out/shop"): "state/out/shop",
		"statement": "statement", at("other"): at("other")} {
		name = filepath.FromSlash(name)
		if diff := cmp.Diff([]string{name, path}, []string{Name(path), Locate(name)}); diff != "" {
			t.Errorf("name and place (-want +got):\n%s", diff)
		}
	}
}
