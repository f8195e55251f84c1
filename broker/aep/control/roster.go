package control

import (
	"cmp"
	"context"
	"slices"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// A reader may see a session if it may read an event of one of these types in it.
var visibleBy = []string{"session.started", "attention.requested", "control.accepted", "run.started", "tool.completed"}

// Roster returns the claims of all instances on the sessions that the reader may see, sorted by session (§4.1).
func (r *Router) Roster(reader eventlog.Reader) []Claim {
	roster := []Claim{}
	for _, c := range joinShared(r.claims.all()) {
		if slices.ContainsFunc(visibleBy, func(typ string) bool {
			subject, err := r.cfg.Space.Subject(&aep.Event{Type: typ, Session: c.Session}, c.Party, c.Party)
			return err == nil && reader.MaySubscribe(subject)
		}) {
			roster = append(roster, *c)
		}
	}
	slices.SortFunc(roster, func(a, b Claim) int {
		return cmp.Or(cmp.Compare(a.Session, b.Session), cmp.Compare(a.Party, b.Party), cmp.Compare(a.Link, b.Link))
	})
	return roster
}

// Claims reports whether a link with that Declared.Instance claims the given session of owner. If it cannot find out, it returns true.
func (r *Router) Claims(ctx context.Context, owner, session, instance string) bool {
	if r.Settle(ctx) != nil {
		return true
	}
	claims, _ := r.claims.of(session)
	return slices.ContainsFunc(claims, func(c *Claim) bool { return c.Party == owner && c.Instance == instance })
}

// joinShared reduces a party's shared claims on a session to one. Every instance picks the same claim.
func joinShared(claims []*Claim) []*Claim {
	first := map[[2]string]string{}
	for _, c := range claims {
		if key := [2]string{c.Party, c.Session}; c.shared {
			first[key] = min(c.Link, cmp.Or(first[key], c.Link))
		}
	}
	return slices.DeleteFunc(claims, func(c *Claim) bool { return c.shared && c.Link != first[[2]string{c.Party, c.Session}] })
}
