// Package manual finds documentation pages by name or rule code (manual.go) or by the name that they had in an earlier release (moved.go),
// and renders them for a terminal without a checkout (text.go). The pages themselves are in docs.
package manual

import (
	"cmp"
	"fmt"
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// Page is a whole page, or the section of a page that describes one rule.
type Page struct {
	Name  string // the lookup key: "A001", "contract-format", "design/keys"
	Title string
	file  string
	text  string
}

var (
	ruleFile    = lazy.Regexp(`^(?:invariants|doctor)/([A-Z][0-9]{3})\.md$`)
	ruleSection = lazy.Regexp(`(?m)^## ([A-Z][0-9]{3,4})$`)
	ruleCode    = lazy.Regexp(`^[A-Z][0-9]{3,4}$`)
	heading     = lazy.Regexp(`(?m)^# (.+)$`)
	escape      = lazy.Regexp(`\\([*_|])`)
	decision    = lazy.Regexp(`^(adr/[0-9]{4})-.*\.md$`)
)

// Manual is the documentation.
type Manual struct {
	Pages    []Page // the rules sorted by code, then the others by name
	oldNames string // the text of movedFile
}

// Read reads the pages from the directory of the documentation.
func Read(docs fs.FS) (Manual, error) {
	var m Manual
	var rules, others []Page
	err := fs.WalkDir(docs, ".", func(file string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		data, err := fs.ReadFile(docs, file)
		text := strings.ReplaceAll(string(data), "\r\n", "\n") // the source may have been saved on Windows
		if file == movedFile {
			m.oldNames = text
			return err
		}
		page := Page{Name: nameOf(file), file: file, text: text}
		page.Title = titleOf(page.text, page.Name)
		if ruleFile().MatchString(file) {
			rules = append(rules, page)
			return err
		}
		others = append(others, page)
		if strings.HasPrefix(file, "reference/invariants-") {
			rules = append(rules, sections(page)...)
		}
		return err
	})
	for _, pages := range [][]Page{rules, others} {
		slices.SortFunc(pages, func(a, b Page) int { return cmp.Compare(a.Name, b.Name) })
	}
	m.Pages = append(rules, others...)
	return m, err
}

// section reports whether the page is only a part of its file.
func (p *Page) section() bool { return strings.HasPrefix(p.text, "## ") }

// Find returns the page that has the name or had it, ignoring case, or nil.
func (m Manual) Find(name string) *Page {
	if page := m.named(name); page != nil {
		return page
	}
	return m.moved(name)
}

func (m Manual) named(name string) *Page {
	return m.first(func(p Page) bool { return strings.EqualFold(p.Name, name) })
}

// inFile returns the page that is the whole file, or nil.
func (m Manual) inFile(file string) *Page {
	return m.first(func(p Page) bool { return p.file == file && !p.section() })
}

func (m Manual) first(match func(Page) bool) *Page {
	if at := slices.IndexFunc(m.Pages, match); at >= 0 {
		return &m.Pages[at]
	}
	return nil
}

// Cited is [Manual.Find] that also accepts citations: "docs/ci.md#baseline", a published URL or "ADR 8". A name with a heading and
// without ".md", such as "plane#the-claim", stands for that section alone.
func (m Manual) Cited(text string) *Page {
	if number := citedDecision().FindStringSubmatch(text); number != nil {
		return m.Find(fmt.Sprintf("adr/%04s", number[1]))
	}
	file, anchor, _ := strings.Cut(strings.TrimPrefix(text, published), "#")
	file = strings.TrimPrefix(path.Clean(file), "docs/")
	if rule := m.named(anchor); rule != nil && rule.section() && m.Find(nameOf(file)) != nil {
		return rule
	}
	if section := m.moved(nameOf(file) + "#" + anchor); section != nil {
		return section
	}
	if page := m.inFile(file + ".md"); page != nil && anchor != "" {
		return &Page{Name: page.Name, Title: page.Title, file: page.file, text: under(page.text, anchor)}
	}
	return cmp.Or(m.Find(nameOf(file)), m.Find(file+"/README"))
}

var citedDecision = lazy.Regexp(`(?i)^adr[ /-]?([0-9]{1,4})$`)

// nameOf returns the page name for a file.
func nameOf(file string) string {
	for _, form := range []*regexp.Regexp{ruleFile(), decision()} {
		if m := form.FindStringSubmatch(file); m != nil {
			return m[1]
		}
	}
	return strings.TrimSuffix(file, ".md")
}

// titleOf returns a page's first heading, or a script's first comment, without a leading code.
func titleOf(text, name string) string {
	m := heading().FindStringSubmatch(text)
	if m == nil {
		return name
	}
	return plain(strings.TrimLeft(strings.TrimPrefix(m[1], name), ": "))
}

// plain removes Markdown escapes from a line.
func plain(line string) string { return escape().ReplaceAllString(line, "$1") }

// sections splits a page into one Page per rule. The line below a rule's heading becomes its title.
func sections(p Page) []Page {
	var out []Page
	at := ruleSection().FindAllStringSubmatchIndex(p.text, -1)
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
