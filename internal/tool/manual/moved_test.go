package manual_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/tool/manual"
)

// Every name that explain listed in the release 90d63bd0 still leads to a text.
func TestReleasedNames(t *testing.T) {
	t.Parallel()
	pages := shipped(t)
	names := strings.Fields(string(must.Get(os.ReadFile("testdata/names-90d63bd0.txt"))))
	if len(names) < 800 {
		t.Fatalf("got %d names, want more", len(names))
	}
	for _, name := range names {
		if p := pages.Cited(name); p == nil || p.Name != name || len(strings.Fields(pages.Text(p))) < 8 {
			t.Errorf("%s: got %+v, want a page with text", name, p)
		}
	}
}

// The pages that were split up after the release 1dee6012 still lead to their text, as a whole and by heading.
func TestSplitPages(t *testing.T) {
	t.Parallel()
	pages := shipped(t)
	for _, c := range []struct{ page, anchor, text string }{
		{"reference/design-details", "overlays", "cannot extend another overlay"},
		{"reference/operations", "s3", "AWS_CA_BUNDLE"},
		{"reference/policy-tools", "jetstream-grants", "STREAM.SNAPSHOT.S"},
	} {
		whole, section := pages.Text(pages.Cited(c.page)), pages.Text(pages.Cited(c.page+"#"+c.anchor))
		if !strings.Contains(whole, c.text) || !strings.Contains(section, c.text) || len(section) >= len(whole) {
			t.Errorf("%s#%s: got %d of %d bytes, want a part of the page with %q", c.page, c.anchor, len(section), len(whole), c.text)
		}
	}
}

// A heading that a page has lost leads to its new places, and a heading that it still has to itself.
func TestMovedHeadings(t *testing.T) {
	t.Parallel()
	pages := shipped(t)
	for cited, want := range map[string]string{
		"apply#consumers-in-the-way": "(apply#consumers-in-the-way has moved: cotalctl explain reference/apply#consumers-in-the-way)",
		"docs/ci.md#baseline":        "(ci#baseline has moved: cotalctl explain ci#fail-only-on-new-findings)",
		"apply#roll-back":            "## Roll back",
	} {
		got, _, _ := strings.Cut(pages.Text(pages.Cited(cited)), "\n")
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", cited, diff)
		}
	}
}

// Each place in the table of old names is a file, or a heading of one, and no old name hides behind a page of today.
func TestMovedPlacesExist(t *testing.T) {
	t.Parallel()
	const docs = "../../../docs"
	pages, heading := shipped(t), regexp.MustCompile(`(?m)^#+ (.*)$`)
	for line := range strings.Lines(string(must.Get(os.ReadFile(docs + "/moved.txt")))) {
		fields := strings.Fields(line)
		if len(fields) < 2 || slices.ContainsFunc(pages.Pages, func(p manual.Page) bool { return p.Name == fields[0] }) {
			t.Errorf("%q: want a name that no page has, and its places", line)
			continue
		}
		for _, place := range fields[1:] {
			file, anchor, _ := strings.Cut(place, "#")
			text, err := os.ReadFile(filepath.Join(docs, file))
			named := func(m []string) bool { return manual.Anchor(m[1]) == anchor }
			if err != nil || anchor != "" && !slices.ContainsFunc(heading.FindAllStringSubmatch(string(text), -1), named) {
				t.Errorf("%s: there is no %s", fields[0], place)
			}
		}
	}
}

func TestMoved(t *testing.T) {
	t.Parallel()
	pages := must.Get(manual.Read(fstest.MapFS{
		"a.md": {Data: []byte("# A\n\n## One\n\n```sh\n# Two\n```\n\n### Below\n\nmore\n\n## Two\n\nlast, [again](a.md#both)\n")},
		"moved.txt": {Data: []byte("first a.md#one\nboth a.md#two a.md#below\nwhole a.md\nout ../CONTRIBUTING.md#layers\n" +
			"split#x a.md#two\nsplit#y a.md#below a.md#two\n")},
	}))
	from := func(old, place string) string { return "(" + old + " has moved: cotalctl explain " + place + ")\n\n" }
	const two = "## Two\n\nlast, again\n\n## See also\n\n- again: cotalctl explain a\n" // its link names a heading that is also an old name
	for name, want := range map[string]string{
		"FIRST": from("first", "a#one") + "## One\n\n```sh\n# Two\n```\n\n### Below\n\nmore\n",
		"both":  from("both", "a#two") + two + "\n" + from("both", "a#below") + "### Below\n\nmore\n",
		"split": from("split", "a#two") + two + "\n" + from("split", "a#below") + "### Below\n\nmore\n",
		"whole": from("whole", "a") + pages.Text(pages.Find("a")),
		"out":   "(out has moved out of the manual, to CONTRIBUTING.md#layers in the source and the release archive)\n",
	} {
		if diff := cmp.Diff(want, pages.Text(pages.Find(name))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
	if diff := cmp.Diff(two, pages.Text(pages.Cited("a#two"))); diff != "" {
		t.Errorf("a#two (-want +got):\n%s", diff)
	}
	for cited, want := range map[string]string{
		"split#x":         from("split#x", "a#two") + two,
		"docs/split.md#x": from("split#x", "a#two") + two,
		"split#unknown":   pages.Text(pages.Find("split")),
	} {
		if diff := cmp.Diff(want, pages.Text(pages.Cited(cited))); diff != "" {
			t.Errorf("%s (-want +got):\n%s", cited, diff)
		}
	}
	if p := pages.Find("moved.txt"); p != nil {
		t.Errorf("the table is the page %+v", p)
	}
}

// The table of contents names every page once, except the pages of single checks, and nothing else.
func TestContents(t *testing.T) {
	t.Parallel()
	pages := shipped(t)
	var want, got []string
	for _, page := range pages.Pages {
		if !regexp.MustCompile(`^([A-Z]\d{3,4}|README|hooks/.*)$`).MatchString(page.Name) {
			want = append(want, page.Name)
		}
	}
	for _, chapter := range pages.Contents() {
		for _, page := range chapter.Pages {
			got = append(got, page.Name)
		}
	}
	if diff := cmp.Diff(want, slices.Sorted(slices.Values(got))); diff != "" {
		t.Errorf("docs/README.md (-pages +contents):\n%s", diff)
	}
}

// Messages and comments name pages of today, and headings that these have.
func TestCitationsInCode(t *testing.T) {
	t.Parallel()
	repo, pages, cited := os.DirFS("../../.."), shipped(t), 0
	citation := regexp.MustCompile(`(?:cotalctl explain |\bdocs/)([a-z][a-z/-]*[a-z](?:-?v?\d(?:\.\d)?)?)(?:\.md)?(#[a-z0-9-]+)?`)
	notPages := []string{"kv", "mirror", "publish", "request", "timeout", "alice", "lists", "has", "design", "invariants", "reference/invariants"} // calls, errors, prose, folders
	check := func(file string, _ fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(file) != ".go" || strings.HasSuffix(file, "_test.go") {
			return err
		}
		for _, m := range citation.FindAllStringSubmatch(string(must.Get(fs.ReadFile(repo, file))), -1) {
			page := pages.Find(m[1])
			if slices.Contains(notPages, m[1]) {
				continue
			}
			cited++
			if page == nil || strings.HasPrefix(page.Title, "moved to") || m[2] != "" && pages.Text(pages.Cited(m[1]+m[2])) == pages.Text(page) {
				t.Errorf("%s: %s is not a page or heading of today", file, m[0])
			}
		}
		return nil
	}
	if err := fs.WalkDir(repo, ".", check); err != nil || cited < 50 {
		t.Errorf("checked %d citations (%v), want more", cited, err)
	}
}
