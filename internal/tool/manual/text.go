package manual

import (
	"path"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
)

// Command, followed by a page's name, prints that page.
const Command = "cotalctl explain "

// published is the URL prefix for repository files that are not pages.
const published = "https://github.com/cotalctl/cotalctl/blob/main/"

var (
	link    = lazy.Regexp(`!?\[([^\]]+)\]\(([^)\s]+)\)`)
	fence   = lazy.Regexp("(?ms)^ *```.*?^ *```$")
	comment = lazy.Regexp(`(?s)<!--.*?-->\n*`)
)

// Text renders a page for readers without a checkout. Links are reduced to their words and their targets are listed below the page, except
// for rule codes and anchors within the page.
func (m Manual) Text(p *Page) string {
	if path.Ext(p.file) != ".md" {
		return p.text
	}
	var also []string
	follow := func(whole string) string {
		parts := link().FindStringSubmatch(whole)
		words := strings.Join(strings.Fields(parts[1]), " ")
		line := "- " + words + ": " + m.leads(p, parts[2]) + "\n"
		if !strings.HasPrefix(parts[2], "#") && !ruleCode().MatchString(words) && !slices.Contains(also, line) {
			also = append(also, line)
		}
		return parts[1]
	}
	prose := func(text string) string {
		return escape().ReplaceAllString(link().ReplaceAllStringFunc(text, follow), "$1")
	}
	text := comment().ReplaceAllString(p.text, "")
	var out strings.Builder
	done := 0
	for _, code := range fence().FindAllStringIndex(text, -1) { // brackets in code are not links
		out.WriteString(prose(text[done:code[0]]) + text[code[0]:code[1]])
		done = code[1]
	}
	out.WriteString(prose(text[done:]))
	if len(also) == 0 {
		return out.String()
	}
	return strings.TrimRight(out.String(), "\n") + "\n\n## See also\n\n" + strings.Join(also, "")
}

// contentsLine matches a heading of the manual's first page, or a line of a table that begins with a link to a page.
var contentsLine = lazy.Regexp(`(?m)^## (.+)$|^\| \[[^\]]+\]\(([^)]+)\.md\) \| (.+) \|$`)

// Chapter is a part of the table of contents.
type Chapter struct {
	Title string
	Pages []Page // with what each covers as its title
}

// Contents returns the table of contents, as the first page of the manual has it.
func (m Manual) Contents() (chapters []Chapter) {
	for _, line := range contentsLine().FindAllStringSubmatch(m.Find("README").text, -1) {
		if line[1] != "" {
			chapters = append(chapters, Chapter{Title: line[1]})
			continue
		}
		last := &chapters[len(chapters)-1]
		last.Pages = append(last.Pages, Page{Name: line[2], Title: line[3]})
	}
	return chapters
}

// leads returns the command or URL that shows the target of a link on page p.
func (m Manual) leads(p *Page, target string) string {
	address, anchor, _ := strings.Cut(target, "#")
	file, own := strings.CutPrefix(address, published+"docs/") // generated pages use absolute links
	switch {
	case own:
	case strings.Contains(target, "://"):
		return target
	default:
		file = path.Join(path.Dir(p.file), address)
	}
	if rule := m.named(anchor); rule != nil && rule.file == file {
		return Command + rule.Name
	}
	if page := m.inFile(file); page != nil {
		return Command + page.Name
	}
	return published + path.Join("docs", file)
}
