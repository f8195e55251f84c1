// Package manual finds documentation pages by name or rule code (manual.go), and renders them for a terminal without a checkout (text.go).
// The pages themselves are in docs.
package manual

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
)

// Page is a whole page, or the section of a page that describes one rule.
type Page struct {
	Name  string // the lookup key: "A001", "contract-format", "adr/0007"
	Title string
	file  string
	text  string
}

var (
	ruleFile    = regexp.MustCompile(`^(?:invariants|doctor)/([A-Z][0-9]{3})\.md$`)
	ruleSection = regexp.MustCompile(`(?m)^## ([A-Z][0-9]{3})$`)
	ruleCode    = regexp.MustCompile(`^[A-Z][0-9]{3}$`)
	heading     = regexp.MustCompile(`(?m)^# (?:[0-9]+\. )?(.+)$`)
	escape      = regexp.MustCompile(`\\([*_|])`)
	decision    = regexp.MustCompile(`^(adr/[0-9]{4})-.*\.md$`)
)

// Manual holds all pages: the rules sorted by code, then the others by name.
type Manual []Page

// Read reads the pages from the directory of the documentation.
func Read(docs fs.FS) (Manual, error) {
	var rules, others Manual
	err := fs.WalkDir(docs, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(docs, file)
		page := Page{Name: nameOf(file), file: file, text: string(data)}
		page.Title = titleOf(page.text, page.Name)
		if ruleFile.MatchString(file) {
			rules = append(rules, page)
			return err
		}
		others = append(others, page)
		if path.Dir(file) == "invariants" {
			rules = append(rules, sections(page)...)
		}
		return err
	})
	for _, pages := range []Manual{rules, others} {
		slices.SortFunc(pages, func(a, b Page) int { return cmp.Compare(a.Name, b.Name) })
	}
	return append(rules, others...), err
}

// section reports whether the page is only a part of its file.
func (p *Page) section() bool { return strings.HasPrefix(p.text, "## ") }

// Find returns the named page, ignoring case, or nil.
func (m Manual) Find(name string) *Page {
	at := slices.IndexFunc(m, func(p Page) bool { return strings.EqualFold(p.Name, name) })
	if at < 0 {
		return nil
	}
	return &m[at]
}

// Cited is [Manual.Find] that also accepts citations: "docs/ci.md#anchor", a published URL or "ADR 8".
func (m Manual) Cited(text string) *Page {
	if number := citedDecision.FindStringSubmatch(text); number != nil {
		return m.Find(fmt.Sprintf("adr/%04s", number[1]))
	}
	file, anchor, _ := strings.Cut(strings.TrimPrefix(text, published), "#")
	file = strings.TrimPrefix(path.Clean(file), "docs/")
	if rule := m.Find(anchor); rule != nil && rule.file == file {
		return rule
	}
	return cmp.Or(m.Find(nameOf(file)), m.Find(file+"/README"))
}

var citedDecision = regexp.MustCompile(`(?i)^adr[ /-]?([0-9]{1,4})$`)

// nameOf returns the page name for a file.
func nameOf(file string) string {
	for _, form := range []*regexp.Regexp{ruleFile, decision} {
		if m := form.FindStringSubmatch(file); m != nil {
			return m[1]
		}
	}
	return strings.TrimSuffix(file, ".md")
}

// titleOf returns a page's first heading, or a script's first comment, without a leading code or number.
func titleOf(text, name string) string {
	m := heading.FindStringSubmatch(text)
	if m == nil {
		return name
	}
	return plain(strings.TrimLeft(strings.TrimPrefix(m[1], name), ": "))
}

// plain removes Markdown escapes from a line.
func plain(line string) string { return escape.ReplaceAllString(line, "$1") }

// sections splits a page into one Page per rule. The line below a rule's heading becomes its title.
func sections(p Page) Manual {
	var out Manual
	at := ruleSection.FindAllStringSubmatchIndex(p.text, -1)
	for i, m := range at {
		end := len(p.text)
		if i+1 < len(at) {
			end = at[i+1][0]
		}
		title, _, _ := strings.Cut(strings.TrimSpace(p.text[m[1]:end]), "\n")
		out = append(out, Page{Name: p.text[m[2]:m[3]], Title: plain(strings.TrimSuffix(title, ".")), file: p.file, text: p.text[m[0]:end]})
	}
	return out
}
