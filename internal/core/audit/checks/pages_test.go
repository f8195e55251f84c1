package checks_test

import (
	"cmp"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rogpeppe/go-internal/txtar"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

const (
	docsDir   = "../../../../docs/"
	generated = "<!-- Generated from internal/core/audit/checks by go generate. DO NOT EDIT. -->\n"
	indexHead = generated + `# Generic checks

The [audit](../audit.md) always runs these checks. With a contract it also checks the [contract's invariants](../audit.md#contracts). The table
gives each check's usual severity, and its page lists the exceptions.

Each page has a bad and a good example, and both are tested. An example shows only what matters to its check, so other checks may still
report the good one. JWT claims are written as YAML, with dates for times and names in angle brackets for keys and JWTs.

| code | severity | finding |
|---|---|---|
`
)

// TestPages compares docs/reference/checks.md and the page of each check with the table. With -update it writes them.
func TestPages(t *testing.T) {
	pages := map[string]string{"reference/checks.md": indexHead}
	for _, c := range checks.All {
		if c.Why == "" || c.Limits == "" || c.Fix == "" && c.Code != checks.Residual {
			t.Errorf("%s lacks Why, Fix or Limits", c.Code)
		}
		name := "invariants/" + c.Code + ".md"
		pages[name] = checkPage(t, c)
		pages["reference/checks.md"] += fmt.Sprintf("| [%s](../%s) | %s | %s |\n", c.Code, name, c.Severity, codeSpans(c.Title))
	}
	for name, want := range pages {
		if *update {
			Must(t, os.WriteFile(docsDir+name, []byte(want), 0o644))
		}
		if got, _ := os.ReadFile(docsDir + name); string(got) != want {
			t.Errorf("docs/%s is stale: run go generate ./internal/core/audit/checks", name)
		}
	}
	files, _ := filepath.Glob(docsDir + "invariants/A[0-9]*.md")
	for _, file := range files {
		if pages["invariants/"+filepath.Base(file)] == "" {
			t.Errorf("%s belongs to no check: delete it", file)
		}
	}
}

func TestKindsAreDocumented(t *testing.T) {
	text, err := os.ReadFile(docsDir + "reference/contract-keys.md")
	Must(t, err)
	for kind := range invariants.Kinds {
		entry := "\n| `" + kind + "` |"
		if kind == audit.KindOwners { // it is not written as an invariant
			entry = "\n## Owners\n"
		}
		if !strings.Contains(string(text), entry) {
			t.Errorf("docs/reference/contract-keys.md has no row for the kind %s", kind)
		}
	}
}

func checkPage(t *testing.T, c *checks.Check) string {
	a, severity := readExample(t, c.Code), "Severity: "+c.Severity+"."
	if c.Power && c.Severity != checks.Error {
		severity += " Under a contract it is an error."
	}
	if c.Power {
		severity += " It is a note if a residual of the contract's row lists " + c.Code + " in `covers:`."
	}
	if c.Shown {
		severity += " It is shown without `--notes`."
	}
	fix := codeSpans(cmp.Or(c.Fix, "nothing, if you accept the risk"))
	page := fmt.Sprintf("%s# %s: %s\n\n%s\n", generated, c.Code, c.Title, wrapped(severity))
	for _, section := range [][2]string{
		{"Why", wrapped(c.Why)},
		{"Example", exampleText(t, a)},
		{"What to do", wrapped(strings.ToUpper(fix[:1]) + fix[1:] + ".")},
		{"Notes", string(a.Comment)},
		{"Limits", wrapped(c.Limits)},
		{"Source", sourceLink(t, c)},
	} {
		if text := strings.TrimSpace(section[1]); text != "" {
			page += "\n## " + section[0] + "\n\n" + text + "\n"
		}
	}
	return page
}

var (
	exampleDate = regexp.MustCompile(`\d{4}-\d\d-\d\d`)
	captions    = map[string]string{
		"user.yaml": "Claims of the user JWT", "account.yaml": "Claims of the account JWT", "operator.yaml": "Claims of the operator JWT",
		"activation.yaml": "Claims of an activation JWT", "nats.conf": "Server configuration", "flags": "Flags of `cotalctl audit`",
		"baseline.json": "Baseline", "copy.diff": "In a copy of `cotal-v0.5`",
	}
)

func exampleText(t *testing.T, a *txtar.Archive) (text string) {
	sides := map[string]string{}
	for _, f := range a.Files {
		side, name := path.Split(f.Name)
		sides[side] += fmt.Sprintf("%s:\n\n```%s\n%s```\n\n",
			cmp.Or(captions[name], "In the contract's `"+name+"`"), strings.TrimPrefix(path.Ext(name), "."), f.Data)
		if exampleDate.Match(f.Data) {
			text = "The audit runs on " + exampleClock.Format(time.DateOnly) + ".\n\n"
		}
	}
	if sides["bad/"] == "" || sides["good/"] == "" {
		t.Errorf("an example lacks bad/ or good/:\n%s", txtar.Format(a))
	}
	if sides["base/"] != "" {
		sides[""] += "### Base\n\n" + sides["base/"]
	}
	return text + sides[""] + "### Bad\n\n" + sides["bad/"] + "### Good\n\n" + sides["good/"]
}

var (
	pageHeading = regexp.MustCompile(`(?m)^#+ (.+)$`)
	notInAnchor = regexp.MustCompile(`[^a-z0-9 _-]`)
)

// sourceLink turns the citation of a page into a relative link. The page and the heading must exist.
func sourceLink(t *testing.T, c *checks.Check) string {
	target, ok := strings.CutPrefix(c.Cite, checks.PagesURL+"docs/")
	if !ok {
		return c.Cite
	}
	file, anchor, _ := strings.Cut(target, "#")
	text, err := os.ReadFile(docsDir + file)
	Must(t, err)
	headings := pageHeading.FindAllStringSubmatch(string(text), -1)
	for _, h := range headings {
		if anchor == "" || anchor == strings.ReplaceAll(notInAnchor.ReplaceAllString(strings.ToLower(h[1]), ""), " ", "-") {
			return "[" + strings.Join(slices.Compact([]string{headings[0][1], h[1]}), ": ") + "](../" + target + ")"
		}
	}
	t.Errorf("%s: docs/%s has no heading for #%s", c.Code, file, anchor)
	return ""
}

var codeWord = regexp.MustCompile(`[^\s(]*[$*<>_][^\s,;:)]*`)

// codeSpans puts the subjects and settings of a plain text into backticks, so that Markdown does not take <stream> for HTML.
func codeSpans(text string) string { return codeWord.ReplaceAllString(text, "`$0`") }

var pageLine = regexp.MustCompile(`(.{1,130})(?: |$)`)

func wrapped(text string) string { return strings.TrimSpace(pageLine.ReplaceAllString(text, "$1\n")) }
