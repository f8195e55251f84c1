package explain

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// Write prints the explanation as text.
func (e *Explanation) Write(w io.Writer) {
	if e.Admitted && len(e.Must) > 0 && !e.RowsRead {
		fmt.Fprintln(w, "admitted as", e.Grant.Name, "if its required entries are valid; --server reads them")
	} else if e.Admitted {
		fmt.Fprintln(w, "admitted as", e.Grant.Name)
	} else {
		fmt.Fprintf(w, "refused (%s): %s\n", e.Refusal.Reason, e.Refusal.Detail)
	}
	if e.Issuer != "" {
		field(w, "issuer", "%s, subject %.200q", e.Issuer, e.Subject)
	}
	for _, s := range e.Skipped {
		field(w, "skipped", "%s, which matches if %s", s.Rule, s.Needs)
	}
	if e.Rule != "" {
		field(w, "rule", "%s (%s)", e.Rule, e.At)
	}
	for _, row := range e.Must {
		if row.Until != "" {
			row.Where += ", until its " + row.Until
		}
		field(w, "must", "%s, where %s", row.Ref, row.Where)
	}
	if !e.Admitted {
		field(w, "hint", "%s", e.Refusal.Hint)
		return
	}
	text := e.Grant.text()
	if id := e.Grant.SampleID; id != "" {
		text = strings.ReplaceAll(text, id, "{connect.user}")
	}
	fmt.Fprint(w, text)
}

func field(w io.Writer, name, format string, args ...any) {
	fmt.Fprintf(w, "  %-14s %s\n", name, fmt.Sprintf(format, args...))
}

func (g *Grant) text() string {
	w := &strings.Builder{}
	field(w, "profile", "%s, in account %s", g.Profile, g.Account)
	for _, name := range sorted.Keys(g.Params) {
		field(w, "parameter", "%s = %v", name, g.Params[name])
	}
	field(w, "tags", "%s", strings.Join(g.Tags, " "))
	field(w, "inbox prefix", "%s", cmp.Or(g.Inbox, "none: it cannot receive replies"))
	field(w, "size", "%d of %d bytes", g.JWTBytes, g.Gate)
	field(w, "until", "%s, set by the %s", g.Expires.Format(time.RFC3339), g.LimitedBy)
	rows := map[string]*strings.Builder{}
	add := func(verb string, entries []compile.Entry) {
		for _, entry := range entries {
			for _, row := range entry.Rows {
				rows[row] = cmp.Or(rows[row], &strings.Builder{})
				field(rows[row], verb, "%s", entry)
			}
		}
	}
	add("publish", g.Pub.Allow)
	add("subscribe", g.Sub.Allow)
	add("deny publish", g.Pub.Deny)
	add("deny subscribe", g.Sub.Deny)
	for _, row := range sorted.Keys(rows) {
		fmt.Fprintf(w, "\nrow %s\n%s", row, rows[row])
	}
	return w.String()
}
