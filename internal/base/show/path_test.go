package show

import (
	"path/filepath"
	"testing"
)

func TestArg(t *testing.T) {
	dir := t.TempDir()
	t.Chdir(dir)
	for name, want := range map[string]string{"-a.yaml": "./-a.yaml", "it's": `'it'\''s'`, "caf\xe9's\n": `$'caf\xe9\'s\n'`} {
		if got := Arg(filepath.Join(dir, name)); got != want {
			t.Errorf("%q: got %s, want %s", name, got, want)
		}
	}
}
