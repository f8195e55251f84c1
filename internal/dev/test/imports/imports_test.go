//go:build integration

package imports_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
)

// pkg is one package from "go list -deps -json". Imports and Deps exclude test files.
type pkg struct {
	ImportPath string
	Dir        string
	GoFiles    []string
	EmbedFiles []string
	Imports    []string
	Deps       []string
	Standard   bool
}

// short is the path below the module: "." for its root.
func (p pkg) short() string {
	if p.ImportPath == module {
		return "."
	}
	return strings.TrimPrefix(p.ImportPath, module+"/")
}

func (p pkg) own() bool { return within(p.ImportPath, module) }

// within reports whether path is the package or module name, or below it.
func within(path, name string) bool {
	rest, ok := strings.CutPrefix(path, name)
	return ok && (rest == "" || rest[0] == '/')
}

// root is the directory of the module's go.mod.
func root(t *testing.T) string {
	t.Helper()
	out, err := binaries.Go("env", "GOMOD").Output()
	if err != nil {
		t.Fatalf("go env GOMOD: %v", err)
	}
	return filepath.Dir(strings.TrimSpace(string(out)))
}

var listed map[string]pkg // the tests run one after the other

// list loads the module's packages and everything that they link, by import path.
func list(t *testing.T) map[string]pkg {
	t.Helper()
	if listed != nil {
		return listed
	}
	cmd := binaries.Go("list", "-deps", "-json=ImportPath,Dir,GoFiles,EmbedFiles,Imports,Deps,Standard", "./...")
	cmd.Dir = root(t)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("go list: %v\n%s", err, &stderr)
	}
	pkgs := map[string]pkg{}
	for dec := json.NewDecoder(bytes.NewReader(out)); ; {
		var p pkg
		if err := dec.Decode(&p); errors.Is(err, io.EOF) {
			listed = pkgs
			return pkgs
		} else if err != nil {
			t.Fatalf("go list: %v", err)
		}
		pkgs[p.ImportPath] = p
	}
}

// own returns the module's packages that have non-test Go files, sorted. It fails if there are none.
func own(t *testing.T, pkgs map[string]pkg) []pkg {
	t.Helper()
	var out []pkg
	for _, path := range slices.Sorted(maps.Keys(pkgs)) {
		if p := pkgs[path]; p.own() && len(p.GoFiles) > 0 {
			out = append(out, p)
		}
	}
	if len(out) == 0 {
		t.Fatal("go list found no package of the module, want some")
	}
	return out
}

// TestNoAssertionLibrary keeps tests on cmp.Diff, because assertion libraries hide what was compared.
func TestNoAssertionLibrary(t *testing.T) {
	data, err := os.ReadFile(filepath.Join(root(t), "go.mod"))
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(data, []byte("module "+module)) {
		t.Fatalf("go.mod does not declare %s", module)
	}
	if m := regexp.MustCompile(`(?m)^.*\b(testify|gomega|gotest\.tools|go-testdeep)\b.*$`).Find(data); m != nil {
		t.Errorf("go.mod names an assertion library: %s", bytes.TrimSpace(m))
	}
}
