package conformance

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Outline is the table of contents of a specification, so that a citation can be checked without its text.
type Outline struct {
	Document, Version string
	Sections          []Heading
	Decisions         map[string]string // decisions on points that the text leaves open, by label
	Companions        []string          // other documents that a citation may begin with; their sections are not checked
	Markdown          bool              // the text is Markdown, not plain
	Advice            bool              // SHOULD, RECOMMENDED, MAY and OPTIONAL are key words too
	Rows              bool              // a table's row, and an item of a list that begins with "MUST:", is an entry even without a key word
	Items             bool              // an entry is a whole numbered or lettered item of a list, with or without a key word
}

// Heading is one section of the outline.
type Heading struct {
	ID, Title string
	Accounted bool // the section has a sheet
}

var (
	sectionID = regexp.MustCompile(`^(?:\d{1,2}(?:\.\d{1,2})?|[A-Z])$`)
	citation  = regexp.MustCompile(`^(?:§(\d+(?:\.\d+)?)|App\. ([A-Z])|(Choice \d+))(?:$|[ ,])`)
)

func parseOutline(r *source.Report, file string, data []byte) *Outline {
	m := source.Parse(r, file, data).Map("document", "version", "sections", "decisions", "companions", "markdown", "advice", "items", "rows")
	o := &Outline{Document: m.Need("document").Text(), Version: m.Need("version").Text(), Decisions: map[string]string{}}
	o.Markdown, o.Advice, o.Items = m.Get("markdown").Bool(), m.Get("advice").Bool(), m.Get("items").Bool()
	o.Rows = m.Get("rows").Bool()
	for _, n := range m.Get("companions").Items() {
		o.Companions = append(o.Companions, n.Text())
	}
	for _, n := range m.Need("sections").Items() {
		f := n.Map("id", "title", "accounted")
		h := Heading{ID: f.Need("id").Text(), Title: f.Need("title").Text(), Accounted: f.Get("accounted").Bool()}
		switch {
		case !sectionID.MatchString(h.ID):
			f.Get("id").Fail(fmt.Sprintf("section id %q", h.ID), "", `a number such as "13.9", or a letter of an appendix`, "")
		case o.heading(h.ID) != nil:
			f.Get("id").Reject(fmt.Sprintf("section %s is listed twice", h.ID), "")
		}
		o.Sections = append(o.Sections, h)
	}
	for _, f := range m.Get("decisions").Entries() {
		o.Decisions[f.Name] = f.Value.Text()
	}
	return o
}

func (o *Outline) heading(id string) *Heading {
	if i := slices.IndexFunc(o.Sections, func(h Heading) bool { return h.ID == id }); i >= 0 {
		return &o.Sections[i]
	}
	return nil
}

// Cited checks the citations of a declaration: parts separated by ';', each of which begins with a section ("§13.9 Events"), an
// appendix ("App. B") or a decision ("Choice 6") of the outline, or with a companion.
func (o *Outline) Cited(pos problem.Pos, id, cite string) problem.Problems {
	var out problem.Problems
	for part := range strings.SplitSeq(cite, ";") {
		part = strings.TrimSpace(part)
		m := citation.FindStringSubmatch(part)
		switch document, _, _ := strings.Cut(part, " "); {
		case slices.Contains(o.Companions, document):
		case m == nil:
			out = append(out, &problem.Problem{Pos: pos, Row: id, What: fmt.Sprintf("citation %q names no section", part),
				Want: `"§…", "App. …" or "Choice …"`, Hint: "separate several citations by ';'"})
		case m[3] != "" && o.Decisions[m[3]] == "":
			out = append(out, &problem.Problem{Pos: pos, Row: id, What: fmt.Sprintf("citation %q: no decision %s", part, m[3])})
		case m[3] == "" && o.heading(m[1]+m[2]) == nil:
			out = append(out, &problem.Problem{Pos: pos, Row: id, What: fmt.Sprintf("citation %q: the specification has no such section", part)})
		}
	}
	return out
}

// Citations checks every citation of a contract. The contract loader checks for missing ones.
func (o *Outline) Citations(c *contract.Contract) (checked int, err error) {
	var out problem.Problems
	for _, d := range citing(c) {
		if d.cite != "" {
			checked++
			out = append(out, o.Cited(d.pos, d.id, d.cite)...)
		}
	}
	return checked, out.Err()
}

// declaration is a part of a contract that may cite a clause.
type declaration struct {
	pos      problem.Pos
	id, cite string
}

func citing(c *contract.Contract) []declaration {
	out := slice.Map(c.Rows, func(r *contract.Row) declaration { return declaration{r.Pos, r.ID, r.Cite} })
	for _, i := range c.Invariants {
		out = append(out, declaration{i.Pos, i.Code, i.Cite})
	}
	for _, r := range sorted.Values(c.Resources) {
		out = append(out, declaration{r.Pos, r.ID, r.Cite})
	}
	for _, r := range sorted.Values(c.Consumers) {
		out = append(out, declaration{r.Pos, r.ID, r.Cite})
	}
	for _, p := range sorted.Values(c.Profiles) {
		out = append(out, declaration{p.Pos, p.Name, p.Cite})
	}
	for _, k := range sorted.Values(c.Kinds) {
		out = append(out, declaration{k.Pos, k.Name, k.Cite})
	}
	for _, r := range sorted.Values(c.Residuals) {
		out = append(out, declaration{r.Pos, r.ID, r.Cite})
	}
	for _, l := range sorted.Values(c.Lifecycles) {
		out = append(out, declaration{l.Pos, l.Name, l.Cite})
	}
	for _, s := range sorted.Values(c.Settings) {
		out = append(out, declaration{s.Pos, s.Name, s.Cite})
	}
	return out
}
