package guarantee

import (
	"io/fs"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/docs"
	"github.com/cotalctl/cotalctl/internal/base/slice"
)

const page = "docs/guarantees.md"

// CheckPage fails unless the page has the table of these suites, whole and with nothing added. title is its first cell.
func CheckPage[H any](t *testing.T, title string, paths []Path[H], suites ...Suite[H]) {
	t.Helper()
	text, err := fs.ReadFile(docs.Files, strings.TrimPrefix(page, "docs/"))
	if err != nil {
		t.Error(err)
	}
	want := table(title, paths, suites)
	if !slices.Contains(strings.Split(strings.TrimSpace(string(text)), "\n\n"), want) {
		t.Errorf("%s must have this table:\n%s", page, want)
	}
}

func table[H any](title string, paths []Path[H], suites []Suite[H]) string {
	head := "| " + title + " |"
	for _, path := range paths {
		head += " " + path.Name + " |"
	}
	lines := []string{head, strings.Repeat("|---", len(paths)+1) + "|"}
	for _, suite := range suites {
		line := "| " + suite.Name + " |"
		for _, path := range paths {
			line += " " + suite.cell(path.Name) + " |"
		}
		lines = append(lines, line)
	}
	return strings.Join(lines, "\n")
}

// cell says whether the guarantee holds on a path.
func (s Suite[H]) cell(path string) string {
	var gaps, reasons []string
	for _, check := range s.Checks {
		if check.Gaps[path] != "" {
			kind, _, _ := strings.Cut(check.Name, ":")
			gaps = slice.AppendNew(gaps, kind)
		}
		if reason := check.NotApplicable[path]; reason != "" {
			reasons = append(reasons, reason)
		}
	}
	switch {
	case len(gaps) > 0:
		return "**gap:** " + strings.Join(gaps, "; ")
	case len(reasons) == len(s.Checks):
		slices.Sort(reasons)
		return "does not apply: " + strings.Join(slices.Compact(reasons), "; ")
	}
	return "holds"
}
