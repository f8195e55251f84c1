package access

import (
	"cmp"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// printable keeps a credential's tags from controlling the terminal.
func printable(text string) string { return cmp.Or(textfmt.Printable(text), "-") }

func writeProblems(w io.Writer, label string, problems []Problem) {
	for _, p := range problems {
		if h := p.Holder; h != nil && h.CID != 0 {
			p.Detail = fmt.Sprintf("%s (connection %d on %s): %s", h.Name, h.CID, h.Server, p.Detail)
		} else if h != nil {
			p.Detail = h.Name + " (issued credential): " + p.Detail
		}
		fmt.Fprintf(w, "%s: %s\n  hint: %s\n", cmp.Or(label, p.Reason), printable(p.Detail), printable(p.Hint))
	}
}

// Write prints one line for each connection.
func (l *Listing) Write(w io.Writer) {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	if len(l.Connections) > 0 {
		fmt.Fprintln(table, "NAME\tKIND\tRULE\tENTRY\tSINCE\tADDRESS\tCID\tSERVER\tIDENTITY")
	} else if !l.Partial {
		fmt.Fprintln(w, "no connections")
	}
	for _, h := range l.Connections {
		row := ""
		if len(h.Rows) > 0 {
			row = h.Rows[0].Key
		}
		for _, cell := range []string{h.Name, h.Kind, h.Rule, row, h.Since.Format(time.RFC3339), h.IP} {
			fmt.Fprint(table, printable(cell), "\t")
		}
		fmt.Fprintf(table, "%d\t%s\t%s\n", h.CID, printable(h.Server), printable(h.Identity))
	}
	table.Flush()
	writeProblems(w, "partial", l.Unknown)
}

func (c Counts) String() string {
	return fmt.Sprintf("%d (resolved %d, services %d, allowed %d)", c.Total, c.Resolved, c.Services, c.Allowed)
}

// Write prints the findings and the counts.
func (a *Audit) Write(w io.Writer) {
	writeProblems(w, "", a.Findings)
	issued := "not checked; only a space directory records them"
	if a.Credentials != nil {
		issued = a.Credentials.String() + ", counted in the accounts that people log in to"
	}
	fmt.Fprintf(w, "connections: %s\nissued credentials: %s\nfindings: %d\n", a.Connections, issued, len(a.Findings))
	writeProblems(w, "partial", a.Unknown)
}

// Write prints the revoked rows, the problems, and whether the revocation is complete.
func (r *Revocation) Write(w io.Writer) {
	for _, row := range r.Rows {
		state := "revoked"
		if !row.Changed {
			state = "already revoked"
		}
		fmt.Fprintf(w, "entry %s: %s\n", row.Ref, state)
	}
	if r.Listed != "" {
		fmt.Fprintf(w, "%s lists %s as revoked\n", r.Listed, printable(r.Name))
	}
	fmt.Fprintf(w, "connections dropped: %d\n", r.Dropped)
	for _, s := range r.Subjects {
		fmt.Fprintf(w, "%s lists the identity %s as revoked, under every name\n", cmp.Or(r.identitiesIn, "only the record"), printable(s.Identity))
		if len(s.Names) > 0 {
			fmt.Fprintf(w, "  it has logged in as %s\n", printable(textfmt.Some(s.Names, 10)))
		}
	}
	if r.NameOnly != "" {
		fmt.Fprintf(w, "note: the identity is not revoked, so another name or an edit of the rules may admit it again: %s\n", printable(r.NameOnly))
	}
	writeProblems(w, "", r.Findings)
	writeProblems(w, "partial", r.Unknown)
	if r.Name != "" && !r.StaticChecked {
		fmt.Fprintln(w, "note: static credentials were not checked; cotalctl users lists them")
	}
	switch who := cmp.Or(r.Name, "the login"); {
	case r.Done && r.Name == "":
		fmt.Fprintln(w, "done: the logins with these entries are disconnected from every server and cannot log in again")
	case r.Done:
		fmt.Fprintf(w, "done: %s is disconnected from every server and cannot log in again\n", who)
	case len(r.Findings) == 1 && r.Findings[0].Reason == reasonUnseen:
		fmt.Fprintf(w, "not done: %s is listed, but is not on record until you confirm the name\n", who)
	case len(r.Findings) > 0:
		fmt.Fprintf(w, "not done: %s still has other access\n", who)
	case r.Listed != "":
		fmt.Fprintf(w, "not done: %s may still be connected, or log in again\n", who)
	default:
		fmt.Fprintf(w, "not done: the revoked entries deny new logins, but %s may still be connected\n", who)
	}
}
