package reference

import (
	"regexp"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/tool/manual"
	"github.com/cotalctl/cotalctl/matrix"
)

// contracts returns the embedded contracts and a small one.
func contracts(t *testing.T) []*contract.Contract {
	t.Helper()
	tiny, err := matrix.LoadDir("../../../testdata/tiny")
	if err != nil {
		t.Fatal(err)
	}
	out := []*contract.Contract{tiny}
	for _, name := range matrix.EmbeddedNames() {
		out = append(out, embedded(t, name))
	}
	return out
}

func embedded(t *testing.T, name string) *contract.Contract {
	t.Helper()
	c, err := matrix.Embedded(name)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// The page shows every declaration of a contract, has valid links and tables, and contains each profile's own page.
func TestMatrixIsComplete(t *testing.T) {
	t.Parallel()
	for _, c := range contracts(t) {
		text, err := Matrix(c)
		if err != nil {
			t.Fatalf("%s: %v", c.Name, err)
		}
		anchors := checkLinks(t, c.Name, text)
		for kind, names := range map[string][]string{"Profile": sorted.Keys(c.Profiles), "Resource": sorted.Keys(c.Resources),
			"Residual": sorted.Keys(c.Residuals)} {
			for _, name := range names {
				if !anchors[manual.Anchor(kind+" "+name)] {
					t.Errorf("%s: no heading for %s %s", c.Name, kind, name)
				}
			}
		}
		lines := append(sorted.Keys(c.Consumers), sorted.Keys(c.Kinds)...)
		for _, row := range c.Rows {
			lines = append(lines, row.ID)
		}
		for _, name := range lines {
			if !strings.Contains(text, "\n| "+name+" | ") {
				t.Errorf("%s: %s has no line", c.Name, name)
			}
		}
		checkTables(t, c.Name, text)
		own, err := Profile(c, sorted.Values(c.Profiles)[0])
		if err != nil || own == "" || !strings.Contains(text, own) {
			t.Errorf("%s: the page of a profile is not a part of the whole one, %v:\n%s", c.Name, err, own)
		}
	}
}

var linked = regexp.MustCompile(`\]\(#([a-z0-9_-]+)\)`)

// checkLinks checks that every link within a page has a heading, and returns the anchors.
func checkLinks(t *testing.T, name, text string) map[string]bool {
	t.Helper()
	anchors := map[string]bool{}
	for line := range strings.Lines(text) {
		if heading, ok := strings.CutPrefix(strings.TrimLeft(strings.TrimSpace(line), "#"), " "); ok && strings.HasPrefix(line, "#") {
			anchors[manual.Anchor(heading)] = true
		}
	}
	links := linked.FindAllStringSubmatch(text, -1)
	if len(links) == 0 {
		t.Errorf("%s: no link", name)
	}
	for _, m := range links {
		if !anchors[m[1]] {
			t.Errorf("%s: #%s has no heading", name, m[1])
		}
	}
	return anchors
}

var bar = regexp.MustCompile(`(^|[^\\])\|`)

// checkTables checks that every table row has as many columns as its header.
func checkTables(t *testing.T, name, text string) {
	t.Helper()
	want, tables := 0, 0
	for line := range strings.Lines(text) {
		n := len(bar.FindAllString(line, -1))
		if !strings.HasPrefix(line, "|") {
			want = 0
			continue
		}
		if want == 0 {
			want = n
			tables++
		}
		if n != want {
			t.Errorf("%s: got %d bars, want %d: %s", name, n, want, line)
		}
	}
	if tables < 5 {
		t.Errorf("%s: %d tables, want at least 5", name, tables)
	}
}

// Cells of the matrix match the table of the specification (§13.9, §14).
func TestMatrixCells(t *testing.T) {
	t.Parallel()
	access, err := accessOf(embedded(t, "cotal-v0.5"))
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range []struct{ profile, column, cell string }{
		{"canonicalizer", "EPF", "m:wg"}, {"canonicalizer", "EPJ", "m:cina"}, {"canonicalizer", "EPW", "m:wgi"}, {"canonicalizer", "records", ""},
		{"commit", "records", "m:wg"}, {"commit", "EPF", "m:wg"}, {"commit", "EPW", ""},
		{"auth-scanner", "auth", "m:cinxI"}, {"auth-scanner", "records", ""}, {"auth-barrier", "auth", "m:w"}, {"auth", "auth", "m:wgI"},
		{"run-driver", "WFJ", "m:wcinax"}, {"run-purger", "WFJ", "m:P"}, {"timer-writer", "EPT", "m:wg"}, {"timer-writer", "EPT_REQ", "m:cina"},
		{"contract-publisher", "EPC", "m:w d:d"}, {"read-mediator", "EPC", "d:d"}, {"activator", "EPW", "m:i"}, {"teardown", "CHAT", "m:D"}, {"teardown", "EPC", ""},
		{"agent", "CHAT", "d:wscinxI"}, {"agent", "DLV", "d:ina"}, {"agent", "EPF", ""}, {"agent", coreColumn, "d:ps"}, {"endpoint-serve", coreColumn, "d:psq"},
		{"session-caller", coreColumn, "d:ps"}, {"doctor", brokerColumn, "m:r"}, {"sentinel", coreColumn, ""}, {"probe", coreColumn, ""},
	} {
		if got := access.cell(want.profile, want.column); got != want.cell {
			t.Errorf("%s × %s: got %q, want %q", want.profile, want.column, got, want.cell)
		}
	}
}
