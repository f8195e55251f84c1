//go:build integration

package imports_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// testFiles returns the text of each test file, by its path in the repository.
func testFiles(t *testing.T) map[string]string {
	repository := os.DirFS(root(t))
	texts := map[string]string{}
	must.OK(fs.WalkDir(repository, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && (name == ".git" || name == "bin" || entry.Name() == "testdata"):
			return fs.SkipDir
		case strings.HasSuffix(name, "_test.go"):
			texts[name] = string(must.Get(fs.ReadFile(repository, name)))
		}
		return nil
	}))
	return texts
}

func TestPropertiesSeeTheirSeed(t *testing.T) {
	check := regexp.MustCompile(`(rapid|seeded)\.(Make)?Check\(`)
	found := 0
	for name, text := range testFiles(t) {
		for _, call := range check.FindAllStringSubmatch(text, -1) {
			found++
			if call[1] == "rapid" {
				t.Errorf("%s: call the package seeded, or a new RAPID_SEED gets a cached result", name)
			}
		}
	}
	if found == 0 {
		t.Error("found no property")
	}
}

func TestScriptsAndCellsAreNotSlow(t *testing.T) {
	slow := string(must.Get(fs.ReadFile(os.DirFS(root(t)), ".ci/slow")))
	test := regexp.MustCompile(`(?ms)^func (Test\w+)\((?:[^\n]*\}$|.*?^\}$)`)
	runsThem := regexp.MustCompile(`\.Run\(t, `) // testscript.Run and Suite.Run
	found := 0
	for name, text := range testFiles(t) {
		for _, match := range test.FindAllStringSubmatch(text, -1) {
			if !strings.HasPrefix(name, "cmd/") || !runsThem.MatchString(match[0]) {
				continue
			}
			found++
			if regexp.MustCompile(`(?m)^` + path.Dir(name) + ` .*\b` + match[1] + `\b`).MatchString(slow) {
				t.Errorf(".ci/slow has %s, but every script and every cell of a guarantee must run in CI", match[1])
			}
		}
	}
	if found == 0 {
		t.Error("found neither scripts nor suites")
	}
}
