package explaincmd

import (
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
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

// explainPages prints the named pages. Without a name it prints the table of contents, and in JSON the list of all pages and rules.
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
		for _, page := range pages.Pages {
			doc.Pages = append(doc.Pages, pageDocument{Name: page.Name, Title: page.Title})
		}
	}
	switch {
	case c.JSON():
		return app.WriteJSON(a.Stdout, doc)
	case len(c.What) == 0:
		return printContents(a, pages)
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
	names := slice.Map(pages.Pages, func(page manual.Page) string { return page.Name })
	hint := source.Suggest(word, names)
	if hint == "" {
		hint = source.Suggest(strings.ToUpper(word), names)
	}
	return exit.Usage(fmt.Errorf("%q is not a code or a page", word), strings.TrimSpace(hint+" cotalctl explain lists the pages"))
}

func printContents(a *app.App, pages manual.Manual) error {
	w := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "%s\nRead a page with: %sPAGE. The code of a check, such as A001 or D004, is a page too.\n", pages.Contents(), manual.Command)
	return w.Flush()
}
