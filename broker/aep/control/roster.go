package control

import (
	"cmp"
	"slices"

	"github.com/cotalctl/cotalctl/broker/aep/eventlog"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// A reader may see a session if it may read an event of one of these types in it.
var visibleBy = []string{"session.started", "attention.requested", "control.accepted", "run.started", "tool.completed"}

// Roster returns the claims of all instances on the sessions that the reader may see, sorted by session (§4.1).
func (r *Router) Roster(reader eventlog.Reader) []Claim {
	roster := []Claim{}
	for _, c := range r.claims.all() {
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
