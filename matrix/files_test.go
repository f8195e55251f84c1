package matrix_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/matrix"
)

// A file whose name is nearly right is refused in any spelling, because ignoring it would drop its rows.
func TestMisnamedFiles(t *testing.T) {
	t.Parallel()
	for name, want := range map[string]string{
		"":                      "",
		"notes.txt":             "",
		".#rows.yaml":           "", // leftovers of editors and file systems are ignored
		"._contract.yaml":       "",
		"profiles/._more.yaml":  "",
		"profiles/.DS_Store":    "",
		"profiles/@eaDir/x":     "",
		".rows.yaml":            `file ".rows.yaml" is not part of a contract`,
		"docs/rows.yaml":        "", // other directories are ignored
		"ROWS.YAML":             `file "ROWS.YAML" is not part of a contract`,
		"rows-more.yml":         `file "rows-more.yml" is not part of a contract`,
		"rows-d.yaml/x":         "file is a directory, not a file",
		"profiles/More.Yaml":    `file "More.Yaml" is not part of a contract`,
		"profiles/sub/all.yaml": "a directory among the profiles is not read",
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "tiny")
			if err := os.CopyFS(dir, os.DirFS(filepath.Join("..", "testdata", "tiny"))); err != nil {
				t.Fatal(err)
			}
			if name != "" {
				path := filepath.Join(dir, filepath.FromSlash(name))
				if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(path, []byte("x"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			_, err := matrix.LoadDir(dir)
			if want == "" && err != nil || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

// An unreadable file is reported alone, without an error for each use of the names that it declares.
func TestUnreadFileAlone(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]struct{ old, new, want string }{
		"contract.yaml":          {"\ngrammars:\n  ", "\ngrammars:\n\t", "tab character"},
		"resources.yaml":         {"streams:", "streams: [", "not valid YAML: "},
		"profiles/profiles.yaml": {"", "\xe9: ", "byte 0xE9 is not UTF-8"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "tiny")
			if err := os.CopyFS(dir, os.DirFS(filepath.Join("..", "testdata", "tiny"))); err != nil {
				t.Fatal(err)
			}
			file := filepath.Join(dir, filepath.FromSlash(name))
			data, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			if !strings.Contains(string(data), change.old) {
				t.Fatalf("%s does not hold %q", name, change.old)
			}
			if err := os.WriteFile(file, []byte(strings.Replace(string(data), change.old, change.new, 1)), 0o600); err != nil {
				t.Fatal(err)
			}
			_, err = matrix.LoadDir(dir)
			var list problem.Problems
			if !errors.As(err, &list) || len(list) != 1 || !strings.HasPrefix(list[0].What, change.want) || list[0].Pos.File != filepath.ToSlash(file) {
				t.Fatalf("got %v, want one error in %s: %s", err, name, change.want)
			}
			if !strings.HasSuffix(list[0].Hint, "the rest of the contract was not checked") {
				t.Errorf("hint, got %q", list[0].Hint)
			}
		})
	}
}

// Invariants are read from every invariants*.yaml of a contract or an overlay, and are checked together.
func TestSeveralInvariantFiles(t *testing.T) {
	t.Parallel()
	const rule = `- {code: %s, kind: never, family: "other.>", severity: error, cite: "§1"}` + "\n"
	for name, scaffold := range map[string]func(string) error{
		"contract": matrix.Scaffold,
		"overlay":  func(dir string) error { return matrix.ScaffoldOverlay(dir, matrix.OverlayNames()[0]) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "acme")
			if err := scaffold(dir); err != nil {
				t.Fatal(err)
			}
			before, err := matrix.LoadDir(dir)
			if err != nil {
				t.Fatal(err)
			}
			for file, code := range map[string]string{"invariants-a.yaml": "Z901", "invariants-b.yaml": "Z902"} {
				if err := os.WriteFile(filepath.Join(dir, file), fmt.Appendf(nil, rule, code), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			after, err := matrix.LoadDir(dir)
			if err != nil {
				t.Fatal(err)
			}
			if got, want := len(after.Invariants), len(before.Invariants)+2; got != want {
				t.Errorf("invariants: got %d, want %d", got, want)
			}
		})
	}
}
