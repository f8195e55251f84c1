package matrix

import (
	"errors"
	"maps"
	"os"
	"path"
	"reflect"
	"slices"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

// FuzzLoad replaces one file of a contract with arbitrary bytes. Load must not panic, and must return either a contract or errors with
// positions, the same each time.
func FuzzLoad(f *testing.F) {
	fsys := base(f)
	var files []string
	for name, file := range fsys {
		files = append(files, name)
		f.Add(uint8(len(files)-1), file.Data)
	}
	slices.Sort(files)
	for _, name := range []string{"contract.yaml", "resources.yaml", "rows.yaml", "invariants.yaml", "profiles/profiles.yaml"} {
		data, err := os.ReadFile("../testdata/tiny/" + name)
		if err != nil {
			f.Fatal(err)
		}
		for i := range files {
			f.Add(uint8(i), data)
		}
	}
	for _, text := range []string{"", "a: &x [*x]", "[[[[[[", "{a: {<<: 1}}", "- {id: A, each: ['[] as x'], publish: '{x...}'}", "? [a]\n: b", "--- \n---\n"} {
		f.Add(uint8(1), []byte(text))
	}
	f.Fuzz(func(t *testing.T, which uint8, data []byte) {
		fuzzed(t, fsys, files[int(which)%len(files)], data)
	})
}

// FuzzLoadOverlay is FuzzLoad for an overlay. The rows and kinds of the base must survive any input.
func FuzzLoadOverlay(f *testing.F) {
	fsys := overlayBase(f)
	files := sorted.Keys(fsys)
	for i, name := range files {
		f.Add(uint8(i), fsys[name].Data)
	}
	_, cases := errorCases(f, overlayErrorsFile)
	for i, c := range cases {
		if i%5 != 0 && !tier.Long { // TestOverlayErrors loads them all
			continue
		}
		name := path.Join("c", c.file)
		f.Add(uint8(slices.Index(files, name)), c.apply(f, overlayBase(f))[name].Data)
	}
	base, err := Embedded("cotal-v0.5")
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, which uint8, data []byte) {
		c := fuzzed(t, fsys, files[int(which)%len(files)], data)
		if c == nil || c.Base == nil {
			return
		}
		if !reflect.DeepEqual(base.Rows, c.Rows[:len(base.Rows)]) {
			t.Errorf("rows of the base (-alone +extended):\n%s", cmp.Diff(base.Rows, c.Rows[:len(base.Rows)]))
		}
		for name, k := range base.Kinds {
			if !reflect.DeepEqual(k, c.Kinds[name]) {
				t.Errorf("kind %s (-alone +extended):\n%s", name, cmp.Diff(k, c.Kinds[name]))
			}
		}
	})
}

// fuzzed loads a contract with one file replaced, and checks that the result is a contract or errors with positions.
func fuzzed(t *testing.T, fsys fstest.MapFS, file string, data []byte) *contract.Contract {
	t.Helper()
	changed := fstest.MapFS{}
	maps.Copy(changed, fsys)
	changed[file] = &fstest.MapFile{Data: data}
	c, err := Load(changed, "c")
	if (c == nil) == (err == nil) {
		t.Fatalf("got contract %v and error %v, want exactly one", c != nil, err)
	}
	var list source.Errors
	if err != nil && (!errors.As(err, &list) || len(list) == 0) {
		t.Fatalf("error, got %T, want source.Errors", err)
	}
	for _, e := range list {
		if e.Pos.File == "" || e.Pos.Line < 1 || e.Pos.Col < 1 || e.What == "" {
			t.Errorf("error without a position or a text: %+v", *e)
		}
	}
	if err != nil {
		if _, again := Load(changed, "c"); again == nil || again.Error() != err.Error() {
			t.Error("a second load gives other errors")
		}
	}
	return c
}
