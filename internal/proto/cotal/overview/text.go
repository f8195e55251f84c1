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
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/room"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// The text has at most so many rows in a table, so that it stays near one screen.
const maxRows, maxSenders, maxExpiries = 12, 5, 3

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
	s.writeRoom(&b)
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

// writeRoom shows the largest senders, and what was dropped.
func (s *Status) writeRoom(b *strings.Builder) {
	r := s.Room
	if r == nil {
		return
	}
	senders := slices.SortedStableFunc(slices.Values(r.Senders), func(a, b api.Sender) int {
		return cmp.Compare(b.Posts+b.Direct+b.Tasks, a.Posts+a.Direct+a.Tasks)
	})
	table(b, "ROOM USED BY\tPOSTS\tUNREAD DIRECT\tTASKS", maxSenders, senders, func(u api.Sender) []any {
		return []any{wire.ShortID(u.Principal), textfmt.Size(u.Posts), textfmt.Size(u.Direct), textfmt.Size(u.Tasks)}
	})
	if len(senders) > 0 {
		sizes := slice.Map(r.Streams, func(u api.StreamUse) string { return u.Stream + " " + textfmt.Size(u.Bytes) })
		bound := "none has a bound"
		if r.Bound > 0 {
			bound = "each may have " + textfmt.Size(r.Bound)
		}
		fmt.Fprintf(b, "streams: %s; %s\n", strings.Join(sizes, ", "), bound)
	}
	dropped := slices.SortedStableFunc(slices.Values(r.Dropped), func(a, b ep.Dropped) int { return cmp.Compare(b.Until, a.Until) })
	table(b, "DROPPED OF\tTO\tMESSAGES\tSENT UNTIL", maxSenders, dropped, func(d ep.Dropped) []any {
		return []any{wire.ShortID(d.Sender), room.ShortName(d.To), d.Messages, textfmt.Stamp(time.UnixMilli(d.Until))}
	})
	if !r.Shares {
		fmt.Fprintf(b, "\none member can fill this space; to prevent that, see cotalctl provision space %s --shares on --plan\n", s.Space)
	}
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
