package report

import (
	"bytes"
	"crypto/sha256"
	"embed"
	"encoding/base64"
	"errors"
	"html/template"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

//go:embed page
var pageFiles embed.FS

type view struct {
	Title, Time, Totals, Headline, Source string
	Legend                                string
	Unsure                                bool
	Unknown                               folded[[]phrase]
	Causes                                int
	Decisions                             folded[decision]
	Since                                 *changes
	Ends                                  []phrase
	Things, Groups                        []table

	Policy       string
	Style        template.CSS
	Script, Data template.JS
}

// HTML returns the page. The same input and time give the same bytes.
func (r *Report) HTML() ([]byte, error) {
	style, errStyle := join("style.css")
	script, errScript := join("data.js", "draw.js", "tables.js", "lines.js", "follow.js", "search.js", "main.js")
	markup, errMarkup := join("page.html")
	data, errData := r.encode()
	page, err := template.New("page").Parse(markup)
	if err = errors.Join(errStyle, errScript, errMarkup, errData, err); err != nil {
		return nil, err
	}
	v := r.view()
	v.Style, v.Script, v.Data = template.CSS(style), template.JS(script), template.JS(data)
	v.Policy = "default-src 'none'; base-uri 'none'; form-action 'none'; require-trusted-types-for 'script'; " +
		"style-src " + hashSource(style) + "; script-src " + hashSource(script)
	var b bytes.Buffer
	err = page.Execute(&b, v)
	return b.Bytes(), err
}

func (r *Report) view() view {
	l, decisions := newLayout(r.Data), r.decisions()
	unknown := slice.Map(slices.Concat(r.Missing, r.survey.OtherLogins), func(text string) []phrase { return []phrase{{Text: r.clean(text)}} })
	return view{Title: r.Title, Time: r.Time.Format("2 January 2006, 15:04 UTC"), Totals: totals(r.Groups, r.Things), Headline: r.Headline,
		Source: r.source(), Unsure: r.Unsure, Unknown: fold(unknown), Causes: len(decisions), Decisions: fold(decisions), Since: r.changes,
		Ends: r.ends(), Legend: r.legend(), Things: l.tables(l.thingTable), Groups: l.tables(l.groupTable)}
}

// join concatenates files of the page. It converts CRLF to LF, as a browser does before it checks the hash.
func join(names ...string) (string, error) {
	var b strings.Builder
	for _, name := range names {
		text, err := pageFiles.ReadFile("page/" + name)
		if err != nil {
			return "", err
		}
		b.Write(text)
	}
	return strings.ReplaceAll(b.String(), "\r\n", "\n"), nil
}

func hashSource(text string) string {
	sum := sha256.Sum256([]byte(text))
	return "'sha256-" + base64.StdEncoding.EncodeToString(sum[:]) + "'"
}
