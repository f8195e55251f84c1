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

// Owner returns the party whose session it is, for attention.routed: the one that claims it or has stored a request in it.
// The error is a *Refusal if there is no such party or more than one.
func (r *Router) Owner(ctx context.Context, session string) (string, error) {
	if session == "" {
		return "", errNoRoute
	}
	var parties []string
	claims, _ := r.claims.of(session)
	for _, c := range claims {
		parties = append(parties, c.Party)
	}
	if len(parties) == 0 {
		for e, err := range r.cfg.Log.Scan(ctx, eventlog.Query{Session: session, Types: "attention.requested"}) {
			if err != nil {
				return "", err
			}
			if !slices.Contains(parties, e.Owner) {
				parties = append(parties, e.Owner)
			}
		}
	}
	switch len(slices.Compact(parties)) {
	case 0:
		return "", &Refusal{NoRoute, "no emitter claims the session or has made a request in it"}
	case 1:
		return parties[0], nil
	}
	return "", &Refusal{Ambiguous, "several parties have a session of this name"}
}
