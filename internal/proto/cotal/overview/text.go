package overview

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/wire"
)

// The text has at most so many rows in a table, so that it stays near one screen.
const maxRows, maxExpiries = 12, 3

// Text returns the status for people. It leaves out the time, so that equal states give equal texts.
func (s *Status) Text() string {
	var b strings.Builder
	fmt.Fprintf(&b, "space %s, as %s: plane %s, services %s\n", s.Space, wire.ShortID(s.As), s.Plane.text(), s.Services.text())
	principals := slices.Clone(s.Principals)
	rank := func(p Principal) int {
		return slices.Index([]bool{p.Pending != "", p.Status != wire.StatusOffline, true}, true)
	}
	slices.SortStableFunc(principals, func(a, b Principal) int {
		return cmp.Or(rank(a)-rank(b), cmp.Compare(wire.ShortID(a.Principal), wire.ShortID(b.Principal)))
	})
	table(&b, "PRINCIPAL\tSTATUS\tROLE\tSPAWNED BY\tACTIVITY", maxRows, principals, func(p Principal) []any {
		status := string(p.Status)
		if p.Pending != "" {
			status = p.Pending + " unfinished"
		}
		return []any{wire.ShortID(p.Principal), status, p.Role, wire.ShortID(p.Spawner), textfmt.Shorten(p.Activity, 60)}
	})
	unread := slices.SortedStableFunc(slices.Values(s.Unread), func(a, b Unread) int {
		return cmp.Or(cmp.Compare(b.Missed, a.Missed), cmp.Compare(b.Direct+b.Posts, a.Direct+a.Posts))
	})
	table(&b, "UNREAD BY\tDIRECT\tPOSTS\tMISSED", maxRows, unread, func(u Unread) []any {
		return []any{wire.ShortID(u.Principal), u.Direct, u.Posts, u.Missed}
	})
	table(&b, "TASKS OF ROLE\tWAITING", maxRows, s.Tasks, func(t Tasks) []any { return []any{t.Role, t.Waiting} })
	table(&b, "ENDPOINT\tINSTANCE\tLAST STATE", maxRows, s.Instances, func(i Instance) []any { return []any{i.Endpoint, i.Name, i.State} })
	table(&b, "ACTION\tENDPOINT\tCOMMAND\tCALLER\tSTATE", maxRows, s.Actions, func(a Action) []any {
		return []any{a.GoalID, a.Endpoint, a.Command, wire.ShortID(a.Caller), a.State}
	})
	table(&b, "POOL\tENDPOINT\tWAITING\tLEASED", maxRows, s.Pools, func(p Pool) []any { return []any{p.Name, p.Endpoint, p.Waiting, p.Leased} })
	table(&b, "HANDLE\tHOLDER\tFROM\tSTATE\tIN USE", maxRows, s.Handles, func(h Handle) []any {
		return []any{h.Name, wire.ShortID(h.Holder), h.Parent, h.State, h.Uses}
	})
	table(&b, "EXPIRES NEXT\tAT", maxExpiries, s.Expiries[:min(len(s.Expiries), maxExpiries)], func(e Expiry) []any {
		return []any{e.What, e.At.UTC().Format(time.RFC3339)}
	})
	if len(s.Hidden) > 0 {
		fmt.Fprintf(&b, "\nonly the operator sees %s\n", strings.Join(s.Hidden, ", "))
	}
	for _, fault := range s.Faults {
		fmt.Fprintf(&b, "\nnot read: %s\n", textfmt.Clean(fault))
	}
	return b.String()
}

func (p Part) text() string {
	if p.Detail == "" {
		return p.State
	}
	return p.State + " (" + textfmt.Clean(p.Detail) + ")"
}

// table prints nothing for an empty list. Cells may have the text of others, so it escapes them.
func table[T any](b *strings.Builder, head string, most int, list []T, cells func(T) []any) {
	if len(list) == 0 {
		return
	}
	w := tabwriter.NewWriter(b, 0, 0, 2, ' ', 0)
	fmt.Fprintf(w, "\n%s\n", head)
	for _, one := range list[:min(len(list), most)] {
		fmt.Fprintln(w, strings.Join(slice.Map(cells(one), func(cell any) string { return cmp.Or(textfmt.Escape(fmt.Sprint(cell)), "-") }), "\t"))
	}
	if _ = w.Flush(); len(list) > most { // a builder cannot fail
		fmt.Fprintf(b, "and %d more, which -o json has\n", len(list)-most)
	}
}
