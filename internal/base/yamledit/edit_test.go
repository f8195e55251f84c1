package yamledit

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var layouts = []struct{ name, old, want string }{
	{"new section", "a: 1\n# end\n", "a: 1\np:\n  k: v  # why\n# end\n"},
	{"no final newline", "p:\n  a: 1", "p:\n  a: 1\n  k: v  # why"},
	{"wide indentation", "a:\n    b: 1\n", "a:\n    b: 1\np:\n    k: v  # why\n"},
	{"null", "p: # c\nz: 1\n", "p: # c\n  k: v  # why\nz: 1\n"},
	{"empty map", "p: {} # c\n", "p: # c\n  k: v  # why\n"},
	{"one value", "p:\n  k: a.{b} # c\n\n  z: 1\n", "p:\n  k:\n    - a.{b} # c\n    - v  # why\n\n  z: 1\n"},
	{"one map", "p:\n  k:\n    a: 1\n    b: 2\n", "p:\n  k:\n    - a: 1\n      b: 2\n    - v  # why\n"},
	{"list", "p:\n  k:\n  - a # c\n", "p:\n  k:\n  - a # c\n  - v  # why\n"},
	{"flow list", "p:\n  k: [é, 'a'']', \"\\\"]\"] # c\n", "p:\n  # why\n  k: [é, 'a'']', \"\\\"]\", v] # c\n"},
	{"empty list", "p:\n  k: []\n", "p:\n  # why\n  k: [v]\n"},
	{"after a long list", "p:\n  a: [\n    b, # ]\n  ]\n", "p:\n  a: [\n    b, # ]\n  ]\n  k: v  # why\n"},
	{"after a text block", "p:\n  a: | # b\n    b\n    # c\n", "p:\n  a: | # b\n    b\n    # c\n  k: v  # why\n"},
	{"flow map", "p: {a: 1,}\n", "# why\np: {a: 1, k: v,}\n"},
	{"value in a flow map", "\ufeffp: {k: {a: 1}}\n", "\ufeff# why\np: {k: [{a: 1}, v]}\n"},
	{"flow document", "{\"a\": 1}\n", "# why\n{\"a\": 1, p: {k: v}}\n"},
}

var change = Change{Path: []string{"p", "k"}, Value: "v", Comment: "why"}

func TestApply(t *testing.T) {
	for _, tc := range layouts {
		for _, newline := range []string{"\n", "\r\n"} {
			got, err := Apply([]byte(strings.ReplaceAll(tc.old, "\n", newline)), change)
			if diff := cmp.Diff(strings.ReplaceAll(tc.want, "\n", newline), string(got)); err != nil || diff != "" {
				t.Errorf("%s, %q: %v\n%s", tc.name, newline, err, diff)
			}
		}
	}
}

func TestApplyRefuses(t *testing.T) {
	for _, c := range []Change{
		{Path: change.Path, Value: "v, admin: true"},
		{Path: change.Path, Value: "v, w"},
		{Path: change.Path, Value: "v", Comment: "c\nadmin: true"},
		{Path: []string{"p", "a", "b"}, Value: "v"},
	} {
		if got, err := Apply([]byte("p: {a: 1}\n"), c); err == nil {
			t.Errorf("%+v gave %s", c, got)
		}
	}
}

func FuzzApply(f *testing.F) {
	for _, tc := range layouts {
		f.Add(tc.old)
	}
	f.Fuzz(func(t *testing.T, old string) {
		if got, err := Apply([]byte(old), change); err == nil && !strings.Contains(string(got), "# why") {
			t.Errorf("the comment is missing in %q", got)
		}
	})
}

func TestSave(t *testing.T) {
	dir := t.TempDir()
	file, link := filepath.Join(dir, "file"), filepath.Join(dir, "link")
	one, two := []byte("one"), []byte("two")
	if err := errors.Join(Save(file, nil, one), os.Chmod(file, 0o640), os.Symlink(file, link), Save(link, one, two)); err != nil {
		t.Fatal(err)
	}
	if err := Save(link, one, []byte("three")); !errors.Is(err, ErrChanged) {
		t.Errorf("writing over another change: %v", err)
	}
	data, _ := os.ReadFile(file)
	info, _ := os.Stat(file)
	files, _ := os.ReadDir(dir)
	if string(data) != "two" || info.Mode() != 0o640 || len(files) != 2 {
		t.Errorf("got %q with mode %v among %v", data, info.Mode(), files)
	}
}

func TestWritable(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	for text, want := range map[string]bool{"": true, "a: 1\r\n": true, "a: 1\r": false, "\xff\xfea\x00": false, `{"a": 1}`: false} {
		if err := Writable(file, []byte(text)); (err == nil) != want {
			t.Errorf("%q: got %v, want writable %v", text, err, want)
		}
	}
}
