package explaincmd

import (
	"cmp"
	"fmt"
	"go/doc/comment"
	"strings"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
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
		return a.Page(contents(pages))
	}
	return a.Page(strings.Join(slice.Map(doc.Pages, func(page pageDocument) string { return page.Text }), "\n"))
}

// shortCode matches the code of a check, also without its leading zeros.
var shortCode = lazy.Regexp(`^\[?([A-Za-z])-?(\d{1,4})\]?$`)

// noPage returns the error for an unknown page, with a suggestion.
func noPage(pages manual.Manual, word string) error {
	names := slice.Map(pages.Pages, func(page manual.Page) string { return page.Name })
	var hint string
	if code := shortCode().FindStringSubmatch(word); code != nil {
		hint = source.Suggest(fmt.Sprintf("%s%03s", strings.ToUpper(code[1]), code[2]), names)
	} else if len(word) > len("aep") { // any shorter word is near a short name
		hint = cmp.Or(source.Suggest(word, names), source.Suggest(strings.ToUpper(word), names))
	}
	return exit.Usage(fmt.Errorf("%q is not a code or a page", word), strings.TrimSpace(hint+" cotalctl explain lists the pages"))
}

// contents fits the table of contents into two screens. So a chapter that has mostly pages in folders only names them.
func contents(pages manual.Manual) string {
	var out strings.Builder
	w := tabwriter.NewWriter(&out, 0, 0, 2, ' ', 0)
	for _, chapter := range pages.Contents() {
		names := slice.Map(chapter.Pages, func(page manual.Page) string { return page.Name })
		if list := strings.Join(names, ", "); 2*strings.Count(list, "/") > len(names) {
			fmt.Fprint(w, namesOnly(chapter.Title, list))
			continue
		}
		fmt.Fprintln(w, chapter.Title)
		for _, page := range chapter.Pages {
			fmt.Fprintf(w, "  %s\t%s\n", page.Name, page.Title)
		}
	}
	fmt.Fprintf(w, "Read a page with: %sPAGE. A code, such as A001, is a page too.\n", manual.Command)
	_ = w.Flush() // a builder takes everything
	return out.String()
}

// namesOnly wraps a list of pages. If all are in the chapter's own folder, it names that once.
func namesOnly(title, list string) string {
	if folder := strings.ToLower(title) + "/"; strings.Count(list, folder) > strings.Count(list, ",") {
		title += ", as " + folder + "NAME"
		list = strings.ReplaceAll(list, folder, "")
	}
	wrap := comment.Printer{TextPrefix: "  ", TextWidth: 78}
	return strings.TrimLeft(string(wrap.Text(new(comment.Parser).Parse(title+": "+list))), " ")
}
