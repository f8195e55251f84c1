package matrix

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// A copy loads on its own, and differs from the built-in files only by a line that leads to the schema.
func TestExport(t *testing.T) {
	t.Parallel()
	counts := func(c *contract.Contract) []int {
		return []int{len(c.Rows), len(c.Profiles), len(c.Invariants), len(c.Rules), len(c.Warnings)}
	}
	for _, name := range EmbeddedNames() {
		dir := filepath.Join(t.TempDir(), "new", "copy")
		must.OK(Export(name, dir))
		if diff := cmp.Diff(counts(must.Get(Embedded(name))), counts(must.Get(LoadDir(dir)))); diff != "" {
			t.Errorf("%s: rows, profiles, invariants, rules and warnings (-built-in +copy):\n%s", name, diff)
		}
		copied := must.Get(Files(dir))
		for file, text := range copied {
			if filepath.Ext(file) != ".yaml" {
				continue
			}
			first, rest, _ := strings.Cut(string(text), "\n")
			schema, _ := os.ReadFile(filepath.Join(dir, filepath.Dir(file), strings.TrimPrefix(first, "# yaml-language-server: $schema=")))
			if !bytes.Equal(schema, Schema()) {
				t.Errorf("%s/%s: the line %q does not lead to the schema", name, file, first)
			}
			copied[file] = []byte(rest)
		}
		if diff := cmp.Diff(must.Get(Files(name)), copied, cmp.Comparer(bytes.Equal)); diff != "" {
			t.Errorf("%s (-built-in +copy):\n%s", name, diff)
		}
	}
}

func TestExportRefuses(t *testing.T) {
	dir := t.TempDir()
	if err := Export("nothing-v1", dir); err == nil || len(must.Get(os.ReadDir(dir))) > 0 {
		t.Errorf("an unknown contract: got %v, want an error and no files", err)
	}
	notes := filepath.Join(dir, "notes.txt")
	must.OK(os.WriteFile(notes, nil, 0o644))
	if err := Export("aep-0.1", dir); err == nil || len(must.Get(os.ReadDir(dir))) > 1 {
		t.Errorf("a directory with a file: got %v, want an error and no more files", err)
	}
	must.OK(os.Remove(notes))
	if err := Export("aep-0.1", dir); err != nil {
		t.Errorf("an empty directory: %v", err)
	}
}

func TestFilesAreOnlyTheContract(t *testing.T) {
	dir, fsys := t.TempDir(), ownersBase(t)
	fsys["c/alice.creds"], fsys["c/spaces/main.yaml"] = fsys["c/rows.yaml"], fsys["c/rows.yaml"]
	must.OK(os.CopyFS(dir, fsys))
	want := []string{"accepted.yaml", "contract.yaml", "fixtures.yaml", "invariants.yaml", "profiles/all.yaml", "resources.yaml", "rows.yaml",
		"rules/deep/data.json", "rules/deep/two_test.rego", "rules/one.rego"}
	if diff := cmp.Diff(want, sorted.Keys(must.Get(Files(filepath.Join(dir, "c"))))); diff != "" {
		t.Errorf("files (-want +got):\n%s", diff)
	}
}

func TestCopyWithoutProfilesWarns(t *testing.T) {
	dir := t.TempDir()
	must.OK(Export("aep-0.1", dir))
	must.OK(os.RemoveAll(filepath.Join(dir, "profiles")))
	if got := must.Get(LoadDir(dir)).Warnings; len(got) != 1 || !strings.Contains(got[0].What, "uses the built-in profiles of aep-0.1") {
		t.Errorf("got the warnings %v", got)
	}
}
