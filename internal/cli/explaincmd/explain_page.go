package explaincmd

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/tool/manual"
)

// pageDocument is a page in cotalctl/explain/v1.
type pageDocument struct {
	Name  string `json:"name"`
	Title string `json:"title"`
	Text  string `json:"text,omitempty"` // omitted in the list of pages
}

type explainDocument struct {
	Schema string         `json:"schema"`
	Pages  []pageDocument `json:"pages"`
}

// explainPages prints the named pages, or the list of all.
func (c *ExplainCmd) explainPages(a *app.App, pages manual.Manual) error {
	doc := explainDocument{Schema: "cotalctl/explain/v1", Pages: []pageDocument{}}
	for _, word := range c.What {
		page := pages.Cited(word)
		if page == nil && strings.HasPrefix(word, "BASE-REDIRECT-") { // the residuals that probe prints for a policy
			page = pages.Cited("probe")
		}
		if page == nil {
			return noPage(pages, word)
		}
		doc.Pages = append(doc.Pages, pageDocument{page.Name, page.Title, pages.Text(page)})
	}
	if len(c.What) == 0 {
		for _, page := range pages {
			doc.Pages = append(doc.Pages, pageDocument{Name: page.Name, Title: page.Title})
		}
	}
	switch {
	case c.JSON():
		return app.WriteJSON(a.Stdout, doc)
	case len(c.What) == 0:
		return listPages(a, doc.Pages)
	}
	for i, page := range doc.Pages {
		if i > 0 {
			fmt.Fprintln(a.Stdout)
		}
		fmt.Fprint(a.Stdout, page.Text)
	}
	return nil
}

// noPage returns the error for an unknown page, with a suggestion.
func noPage(pages manual.Manual, word string) error {
	names := slice.Map(pages, func(page manual.Page) string { return page.Name })
	hint := source.Suggest(word, names)
	if hint == "" {
		hint = source.Suggest(strings.ToUpper(word), names)
	}
	return exit.Usage(fmt.Errorf("%q is no code or page", word), strings.TrimSpace(hint+" cotalctl explain lists them"))
}

func listPages(a *app.App, pages []pageDocument) error {
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	for _, page := range pages {
		fmt.Fprintf(w, "%s\t%s\n", page.Name, textfmt.Shorten(page.Title, 2*app.ListedTitle))
	}
	return w.Flush()
}
