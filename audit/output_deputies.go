package audit

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
)

// WriteDeputies writes the table of what users can make the server publish: each account's stores, then each user's message classes.
func (r *Report) WriteDeputies(w io.Writer) error { return WriteDeputies(w, r.Deputies) }

// WriteDeputies writes a table of deputies as text.
func WriteDeputies(w io.Writer, deputies []Deputy) error {
	b := bufio.NewWriter(w)
	if len(deputies) == 0 {
		fmt.Fprintln(b, "confused deputy: no user can make the server publish anything")
		return b.Flush()
	}
	fmt.Fprintf(b, "confused deputy%s: what each user can make the server publish on subjects of its choice\n\n", inTopology(deputies))
	reached := storesByAccount(deputies)
	for _, account := range slices.Sorted(maps.Keys(reached)) {
		free := ""
		if f := reached[account].free; len(f) > 0 {
			free = "; only subjects without a message in " + strings.Join(f, ", ")
		}
		fmt.Fprintf(b, "%s\n", wrapped(clean(fmt.Sprintf("account %s stores on %s%s", account, orNoStore(reached[account].stores), free)), "  "))
	}
	holder := ""
	for i := range deputies {
		d := &deputies[i]
		if name := d.Subject + " " + d.File; name != holder {
			holder = name
			fmt.Fprintf(b, "\n%s\n", clean(strings.TrimSpace(holder)))
		}
		stores := orNoStore(d.Stores)
		if slices.Equal(d.Stores, reached[d.Account].stores) && len(d.Stores) > 1 {
			stores = fmt.Sprintf("all %d stores", len(d.Stores))
		}
		line := fmt.Sprintf("%-10s %-9s %s", d.Account, d.Class, stores)
		if len(d.Residuals) > 0 {
			line += "; declared by " + strings.Join(d.Residuals, ", ")
		}
		if len(d.Rows) > 0 {
			line += "; rows " + strings.Join(d.Rows, ", ")
		}
		fmt.Fprintf(b, "  %s\n", wrapped(clean(line), "    "))
	}
	return b.Flush()
}

func inTopology(deputies []Deputy) string {
	if t := deputies[0].Topology; t != "" {
		return ", topology " + t
	}
	return ""
}

func orNoStore(stores []string) string {
	if len(stores) == 0 {
		return "nothing"
	}
	return strings.Join(stores, ", ")
}

// accountStores lists the stores that any user of one account can reach.
type accountStores struct{ stores, free []string }

func storesByAccount(deputies []Deputy) map[string]accountStores {
	out := map[string]accountStores{}
	for i := range deputies {
		d := &deputies[i]
		s := out[d.Account]
		out[d.Account] = accountStores{deputy.Union(s.stores, d.Stores...), deputy.Union(s.free, d.FreeOnly...)}
	}
	return out
}

// deputies prints, with -v, how many users can make the server publish for them. The table is long, so only --deputies prints it.
func (t *textWriter) deputies(r *Report) {
	holders := map[string]bool{}
	for i := range r.Deputies {
		holders[r.Deputies[i].Subject] = true
	}
	if len(holders) > 0 && r.Omitted == 0 && t.Verbose {
		fmt.Fprintf(t, "confused deputy%s: %s can make the server send its replies to subjects that they may not publish to (see --deputies)\n",
			inTopology(r.Deputies), textfmt.Count(len(holders), "user"))
	}
}
