package root_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

const manualScripts = "../../../../testdata/manual"

// TestManualIsCovered reads the scripts without running them. Every cotalctl line of a page must be run by one of them.
func TestManualIsCovered(t *testing.T) {
	t.Parallel()
	covered, tests := map[string]bool{}, testSources(t)
	scripts, _ := filepath.Glob(manualScripts + "/*.txtar")
	word := regexp.MustCompile(`(?:'[^']*')+|\S+`)
	for _, script := range scripts {
		var page *manualPage
		text, _, _ := strings.Cut(rig.ReadText(t, script), "\n-- ")
		for _, m := range regexp.MustCompile(`(?m)^(?:\[\S+\] )*(page|shown|omit|testedby) (.*)`).FindAllStringSubmatch(text, -1) {
			args := word.FindAllString(m[2], -1)
			for i, arg := range args {
				if arg[0] == '\'' {
					args[i] = strings.ReplaceAll(arg[1:len(arg)-1], "''", "'")
				}
			}
			next, lines, err := selectLines(page, m[1], args)
			if err != nil {
				t.Fatalf("%s: %s: %v", script, m[0], err)
			}
			if page = next; m[1] == "testedby" && !strings.Contains(tests, "\nfunc "+args[0]+"(") {
				t.Errorf("%s: there is no test %s", script, args[0])
			}
			for _, line := range lines {
				if m[1] != "omit" {
					covered[fmt.Sprint(page.name, ":", line.number)] = true
				}
			}
		}
	}
	for _, page := range manualPages(t) {
		for _, line := range page.lines {
			if at := fmt.Sprint(page.name, ":", line.number); line.isCotalctl() && !covered[at] {
				t.Errorf("%s: no script in testdata/manual runs: %s", at, line.text)
			}
		}
	}
}

// testSources returns the tests that a script may name.
func testSources(t *testing.T) string {
	var all strings.Builder
	for _, pattern := range []string{"*_test.go", "../../../../interop/*_test.go", "../../../../internal/dev/test/team/*_test.go",
		"../../../../internal/dev/test/signers/*_test.go", "../guarantees/*/*_test.go"} {
		files, _ := filepath.Glob(pattern)
		for _, file := range files {
			all.WriteString(rig.ReadText(t, file))
		}
	}
	return all.String()
}
