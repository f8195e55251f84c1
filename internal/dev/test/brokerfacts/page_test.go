package brokerfacts_test

import (
	"io/fs"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"unicode"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/docs"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/manual"
)

var (
	heading  = regexp.MustCompile(`(?m)^#+ (.+)$`)
	ownLink  = regexp.MustCompile(`\]\(#([^)]*)\)`)
	testLine = regexp.MustCompile("(?m)^Tests?: `Test")
	testName = regexp.MustCompile("`(Test\\w+)`")
	testFunc = regexp.MustCompile(`\nfunc (Test\w+)\(`)

	// The forms of a citation: TestCitationForms has an example of each.
	byAnchor  = regexp.MustCompile(`broker-facts(?:\.md)?#([\w-]+)`)
	byNumbers = regexp.MustCompile(`broker-facts(?:\.md)?,? ([A-Z]\d+\w*(?:(?:, | and )[A-Z]\d+\w*)*)`)
	byHeading = regexp.MustCompile(`broker-facts(?:\.md)?,? \\?"([\w ']+)\\?"`)
	byColon   = regexp.MustCompile(`broker-facts: ([^";)\n]+)`)
	byCall    = regexp.MustCompile(`fact\(("[^"]*"(?:, "[^"]*")*)\)`)

	sourceFile = regexp.MustCompile(`\.(go|md|ya?ml|rego|tmpl)$`)
)

func page(t *testing.T) string {
	t.Helper()
	return string(natstest.Must(docs.Files.ReadFile("broker-facts.md"))(t))
}

// captures returns the first group of every match.
func captures(re *regexp.Regexp, text string) (out []string) {
	for _, m := range re.FindAllStringSubmatch(text, -1) {
		out = append(out, m[1])
	}
	return out
}

func anchors(t *testing.T) map[string]bool {
	t.Helper()
	out := map[string]bool{}
	for _, title := range captures(heading, page(t)) {
		if out[manual.Anchor(title)] {
			t.Errorf("two headings have the anchor #%s", manual.Anchor(title))
		}
		out[manual.Anchor(title)] = true
	}
	return out
}

// cited returns the anchors of the page that a text cites.
func cited(text string) []string {
	out := captures(byAnchor, text)
	for _, list := range captures(byNumbers, text) {
		out = append(out, strings.Split(strings.ToLower(strings.ReplaceAll(list, " and ", ", ")), ", ")...)
	}
	for _, title := range slices.Concat(captures(byHeading, text), captures(byColon, text)) {
		out = append(out, manual.Anchor(title))
	}
	for _, m := range byCall.FindAllStringSubmatchIndex(text, -1) {
		if m[0] == 0 || !unicode.IsLetter(rune(text[m[0]-1])) { // not the end of a longer name
			out = append(out, strings.Split(strings.ReplaceAll(text[m[2]:m[3]], `"`, ""), ", ")...)
		}
	}
	return out
}

// eachSource visits the code, contracts and docs of the repository, without test data.
func eachSource(t *testing.T, visit func(path, text string)) {
	t.Helper()
	root := os.DirFS("../../../..")
	err := fs.WalkDir(root, ".", func(path string, d fs.DirEntry, err error) error {
		switch {
		case err != nil || path == ".":
			return err
		case d.IsDir() && (d.Name() == "testdata" || strings.HasPrefix(d.Name(), ".")):
			return fs.SkipDir
		case d.Type().IsRegular() && sourceFile.MatchString(path):
			visit(path, string(natstest.Must(fs.ReadFile(root, path))(t)))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestEveryFactNamesATest(t *testing.T) {
	t.Parallel()
	var tests []string
	eachSource(t, func(path, text string) {
		if strings.HasSuffix(path, "_test.go") {
			tests = append(tests, captures(testFunc, text)...)
		}
	})
	facts := strings.Split(page(t), "\n### ")[1:]
	equal(t, "the page has facts", true, len(facts) > 0)
	for _, fact := range facts {
		title, body, _ := strings.Cut(fact, "\n")
		equal(t, title+": names a test", true, testLine.MatchString(body))
		for _, name := range captures(testName, body) {
			if !slices.Contains(tests, name) {
				t.Errorf("%s: the repository has no %s", title, name)
			}
		}
	}
}

func TestCitationsLeadToThePage(t *testing.T) {
	t.Parallel()
	have, checked := anchors(t), 0
	eachSource(t, func(path, text string) {
		if path == "internal/dev/test/brokerfacts/page_test.go" { // the citations in this file are made up
			return
		}
		for _, a := range cited(text) {
			checked++
			if !have[a] {
				t.Errorf("%s: docs/broker-facts.md has no heading for #%s", path, a)
			}
		}
	})
	equal(t, "citations were found", true, checked > 0)
}

func TestCitationForms(t *testing.T) {
	t.Parallel()
	for text, want := range map[string][]string{
		`[x](../broker-facts.md#sizes)`:       {"sizes"},
		`(broker-facts J1, J4b and P99)`:      {"j1", "j4b", "p99"},
		`(broker-facts, "Auth callout")`:      {"auth-callout"},
		`"broker-facts: Life-cycle; more"`:    {"life-cycle"},
		`fact("p1") + fact("p2", "headers")`:  {"p1", "p2", "headers"},
		`artifact("x")`:                       nil,
		`cotalctl explain broker-facts shows`: nil,
	} {
		equal(t, text, want, cited(text))
	}
}

// TestFactAnchors checks the page's own links, and the anchors that published reports link to.
func TestFactAnchors(t *testing.T) {
	t.Parallel()
	published := strings.Fields(`p1 p2 p3 p4 p5 p6 p7 p8 p9 p10 p11 p12 p13 p14 p15 j1 j2 j3 j4 j4b j4c j5 j6
		permissions closing-denies responses jetstream-grants acknowledgements redirected-replies connection-types mappings-and-exports
		default-permissions system-requests headers sizes scoped-signing-keys revocation auth-callout cluster`)
	have := anchors(t)
	for _, a := range append(published, captures(ownLink, page(t))...) {
		equal(t, "#"+a+" exists", true, have[a])
	}
}

func TestFactsInTheManual(t *testing.T) {
	t.Parallel()
	pages := natstest.Must(manual.Read(docs.Files))(t)
	p := pages.Find("broker-facts")
	if p == nil {
		t.Fatal("the manual has no page broker-facts")
	}
	text := pages.Text(p)
	equal(t, "names the linked server "+server.VERSION, true, strings.Contains(text, "nats-server "+server.VERSION+","))
	for line := range strings.Lines(text) {
		if len(line) > 140 || strings.Contains(line, "<a ") {
			t.Errorf("got %q, want at most 140 columns and no HTML", line)
		}
	}
}
