package manual

import (
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// movedFile lists the page names of earlier releases. Each line has an old name, followed by the places that now contain its text.
// A name such as "page#heading" stands for one section of a page that was split up.
const movedFile = "moved.txt"

var (
	anyHeading  = lazy.Regexp(`(?m)^(#+) (.*)$`)
	notInAnchor = lazy.Regexp(`[^\pL\pN _-]`)
)

// Anchor returns the name by which a link refers to a heading.
func Anchor(heading string) string {
	return strings.ReplaceAll(notInAnchor().ReplaceAllString(strings.ToLower(heading), ""), " ", "-")
}

// moved returns a page with the text that an old name had, or nil if the name is not an old one. A page whose headings are listed one by
// one has the text of them all.
func (m Manual) moved(name string) *Page {
	var old string
	var places []string
	for line := range strings.Lines(m.oldNames) {
		fields := strings.Fields(line)
		if len(fields) < 2 {
			continue
		}
		page, _, _ := strings.Cut(fields[0], "#")
		switch {
		case strings.EqualFold(page, name):
			old = page
		case strings.EqualFold(fields[0], name):
			old = fields[0]
		default:
			continue
		}
		for _, place := range fields[1:] {
			file, _, _ := strings.Cut(place, "#")
			if !slices.Contains(places, place) && !slices.Contains(places, file) {
				places = append(places, place)
			}
		}
	}
	if len(places) == 0 {
		return nil
	}
	parts := slice.Map(places, func(place string) string { return m.excerpt(old, place) })
	return &Page{Name: old, Title: "moved to " + places[0], file: movedFile, text: strings.Join(parts, "\n")}
}

// excerpt renders the text at a place, such as "apply.md#limits", below a line that says where it is.
func (m Manual) excerpt(old, place string) string {
	file, anchor, _ := strings.Cut(place, "#")
	page := m.inFile(file)
	if page == nil {
		return fmt.Sprintf("(%s has moved out of the manual, to %s in the source and the release archive)\n", old, path.Join("docs", place))
	}
	part := *page
	part.text = under(page.text, anchor)
	return fmt.Sprintf("(%s has moved: %s)\n\n%s\n", old, Command+strings.Replace(place, ".md", "", 1), strings.TrimRight(m.Text(&part), "\n"))
}

// under returns a heading with its text and subsections. Without such a heading it returns the whole text.
func under(text, anchor string) string {
	code := fence().FindAllStringIndex(text, -1)
	start, level := 0, 0
	for _, h := range anyHeading().FindAllStringSubmatchIndex(text, -1) {
		switch depth := h[3] - h[2]; {
		case slices.ContainsFunc(code, func(c []int) bool { return c[0] < h[0] && h[0] < c[1] }): // a comment in an example
		case depth <= level:
			return text[start:h[0]]
		case level == 0 && Anchor(text[h[4]:h[5]]) == anchor:
			start, level = h[0], depth
		}
	}
	return text[start:]
}
