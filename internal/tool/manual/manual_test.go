package manual_test

import (
	"io/fs"
	"regexp"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/docs"
	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/tool/manual"
	"github.com/cotalctl/cotalctl/matrix"
)

func shipped(t *testing.T) manual.Manual {
	t.Helper()
	pages, err := manual.Read(docs.Files)
	if err != nil {
		t.Fatal(err)
	}
	return pages
}

// Every check of the audit and the doctor has a page in the command.
func TestEveryRule(t *testing.T) {
	t.Parallel()
	pages := shipped(t)
	var codes []string
	for _, c := range doctor.Checks() {
		codes = append(codes, c.ID)
	}
	for _, name := range matrix.EmbeddedNames() {
		ct, err := matrix.Embedded(name)
		if err != nil {
			t.Fatal(err)
		}
		for _, r := range audit.Rules(ct) {
			codes = append(codes, r.Code)
		}
	}
	if len(codes) < 100 {
		t.Errorf("got %d codes, want more", len(codes))
	}
	for _, code := range codes {
		if p := pages.Find(code); p == nil || p.Title == "" || !strings.Contains(pages.Text(p), code) {
			t.Errorf("%s: got %+v, want its page", code, p)
		}
	}
}

// relative matches a link to another file.
var relative = regexp.MustCompile(`\]\([a-z./#][^):]*\)`)

// A rendered page contains no repository path, and every page that it lists below exists.
func TestLinksLead(t *testing.T) {
	t.Parallel()
	pages := shipped(t)
	checked := 0
	for _, page := range pages.Pages {
		text := pages.Text(&page)
		if m := relative.FindString(text); m != "" {
			t.Errorf("%s: %s leads nowhere", page.Name, m)
		}
		_, also, _ := strings.Cut(text, "\n## See also\n")
		for line := range strings.Lines(also) {
			_, to, _ := strings.Cut(strings.TrimSpace(line), ": ")
			if name, ok := strings.CutPrefix(to, manual.Command); ok && pages.Find(name) == nil {
				t.Errorf("%s: %s is no page", page.Name, to)
			}
			if file, ok := strings.CutPrefix(to, "https://github.com/cotalctl/cotalctl/blob/main/docs/"); ok {
				if _, err := fs.Stat(docs.Files, file); err == nil {
					t.Errorf("%s: %s is a page of the command", page.Name, to)
				}
			}
			checked++
		}
	}
	if checked < 20 {
		t.Errorf("checked %d links, want more", checked)
	}
}

func TestText(t *testing.T) {
	t.Parallel()
	pages, err := manual.Read(fstest.MapFS{
		"invariants/A001.md": {Data: []byte("# A001: open\n\nSee [the\nformat](../format.md#lists), [A002](A002.md), [below](#why), [the code](../../audit/a.go)\nand [jwt](https://jwt.io).\n\n" +
			"```\n[x](y.md)\n```\n")},
		"invariants/A002.md":            {Data: []byte("# A002: shut\n")},
		"reference/invariants-depot.md": {Data: []byte("# Depot\n\n## C100\n\na \\* is closed.\n\n## C101\n\nnext.\n")},
		"format.md":                     {Data: []byte("<!-- made -->\n# The format\n\n![why](design/why.md), [C100](reference/invariants-depot.md#c100), [first](https://github.com/cotalctl/cotalctl/blob/main/docs/invariants/A001.md#why)\n")},
		"design/why.md":                 {Data: []byte("# Why\n")},
		"hooks/before":                  {Data: []byte("#!/bin/sh\n# Runs [it](it)\n")},
	})
	if err != nil {
		t.Fatal(err)
	}
	got := map[string][2]string{}
	for _, page := range pages.Pages {
		got[page.Name] = [2]string{page.Title, pages.Text(&page)}
	}
	want := map[string][2]string{
		"A001": {"open", "# A001: open\n\nSee the\nformat, A002, below, the code\nand jwt.\n\n```\n[x](y.md)\n```\n\n## See also\n\n" +
			"- the format: cotalctl explain format\n- the code: https://github.com/cotalctl/cotalctl/blob/main/audit/a.go\n- jwt: https://jwt.io\n"},
		"A002":                       {"shut", "# A002: shut\n"},
		"C100":                       {"a * is closed", "## C100\n\na * is closed.\n\n"},
		"C101":                       {"next", "## C101\n\nnext.\n"},
		"reference/invariants-depot": {"Depot", "# Depot\n\n## C100\n\na * is closed.\n\n## C101\n\nnext.\n"},
		"format":                     {"The format", "# The format\n\nwhy, C100, first\n\n## See also\n\n- why: cotalctl explain design/why\n- first: cotalctl explain A001\n"},
		"design/why":                 {"Why", "# Why\n"},
		"hooks/before":               {"Runs [it](it)", "#!/bin/sh\n# Runs [it](it)\n"},
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
	if p := pages.Find("a001"); p == nil || p.Name != "A001" {
		t.Errorf("a001: got %+v", p)
	}
}

// A page is found by the forms in which the README, other pages and reports cite it.
func TestCited(t *testing.T) {
	t.Parallel()
	pages := shipped(t)
	for _, tt := range []struct{ text, want string }{
		{"a001", "A001"},
		{"ci.md", "ci"},
		{"./docs/ci.md", "ci"},
		{"docs/audit.md#which-contract-judges", "audit"},
		{"docs/invariants/A001.md", "A001"},
		{"docs/invariants/cotal-v0.5.md#c132", "C132"},
		{"https://github.com/cotalctl/cotalctl/blob/main/docs/doctor/D008.md", "D008"},
		{"docs/adr/0008-topologies.md", "adr/0008"},
		{"ADR 8", "adr/0008"},
		{"docs/adr", "adr/README"},
		{"docs/none.md", ""},
		{"none#c132", ""},
		{"", ""},
	} {
		got := ""
		if p := pages.Cited(tt.text); p != nil {
			got = p.Name
		}
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%q (-want +got):\n%s", tt.text, diff)
		}
	}
}
