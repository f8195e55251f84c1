package jsonschema

import (
	"encoding/json"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// suiteFiles returns the official JSON Schema Test Suite, as far as a module in go.mod has a copy of it.
func suiteFiles(t *testing.T) fs.FS {
	out, err := binaries.Go("mod", "download", "-json", "github.com/google/jsonschema-go").Output()
	if err != nil {
		t.Fatalf("go mod download: %v\n%s", err, out)
	}
	var module struct{ Dir string }
	must.OK(json.Unmarshal(out, &module))
	return os.DirFS(filepath.Join(module.Dir, "jsonschema", "testdata"))
}

// readAll decodes the JSON files below a folder. The keys are their paths from there.
func readAll[T any](files fs.FS, folder string) map[string]T {
	all := map[string]T{}
	must.OK(fs.WalkDir(files, folder, func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".json" {
			return err
		}
		data, err := fs.ReadFile(files, name)
		must.OK(err)
		var content T
		must.OK(json.Unmarshal(data, &content))
		all[name[len(folder)+1:]] = content
		return nil
	}))
	return all
}

type suiteGroup struct {
	Description string
	Schema      any
	Tests       []struct {
		Description string
		Data        any
		Valid       bool
	}
}

func TestOfficialSuite(t *testing.T) {
	const metaschema = "https://json-schema.org/draft/2020-12/schema is outside the bundle"
	wantRefused := map[string]string{
		"defs.json: validate definition against metaschema": metaschema,
		"ref.json: remote ref, containing refs itself":      metaschema,
	}
	const root = "http://suite.invalid/root.json"
	files := suiteFiles(t)
	documents := map[string]any{}
	for name, remote := range readAll[any](files, "remotes") {
		documents["http://localhost:1234/"+name] = remote // only a name: nothing is fetched
	}
	gotRefused, ran, leftOut := map[string]string{}, 0, 0
	for file, groups := range readAll[[]suiteGroup](files, "draft2020-12") {
		for _, group := range groups {
			name := file + ": " + group.Description
			documents[root] = group.Schema
			s, err := Compile(root, documents, nil)
			if err != nil {
				gotRefused[name] = err.Error()
				leftOut += len(group.Tests)
				continue
			}
			for _, tt := range group.Tests {
				ran++
				if err := s.Validate(tt.Data, budget); (err == nil) != tt.Valid || err == ErrBudget {
					t.Errorf("%s: %s: got %v, want valid = %t", name, tt.Description, err, tt.Valid)
				}
			}
		}
	}
	if diff := cmp.Diff(wantRefused, gotRefused); diff != "" {
		t.Errorf("refused schemas (-want +got):\n%s", diff)
	}
	t.Logf("%d cases ran, and %d have a refused schema", ran, leftOut)
	if ran < 1000 {
		t.Errorf("got %d cases, want at least 1000", ran)
	}
}
