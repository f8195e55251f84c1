package evict

import (
	"cmp"
	"context"
	"slices"
	"strings"
)

// Listeners returns the connections that have a subscription that begins with prefix. With an error come those that were seen.
// Such a connection has finished its login and keeps its user and tags, so the servers are asked for those only when one is new.
func (e *Evictor) Listeners(ctx context.Context, prefix string) ([]Conn, error) {
	deaf := func(c Conn) bool {
		return !slices.ContainsFunc(c.Subscriptions, func(subject string) bool { return strings.HasPrefix(subject, prefix) })
	}
	servers, rosterErr := e.roster(ctx)
	conns, err := e.connections(ctx, servers, query{Subs: true})
	if conns = slices.DeleteFunc(conns, deaf); e.identify(conns) {
		return conns, cmp.Or(rosterErr, err)
	}
	conns, err = e.connections(ctx, servers, query{Subs: true, Auth: true})
	conns, known := slices.DeleteFunc(conns, deaf), map[connID]Conn{}
	for _, c := range conns {
		c.Subscriptions = nil
		known[c.id()] = c
	}
	e.listeners.Store(&known)
	return conns, cmp.Or(rosterErr, err)
}

// identify adds users and tags, and reports whether all connections were known.
func (e *Evictor) identify(conns []Conn) bool {
	known := e.listeners.Load()
	for i, c := range conns {
		if known == nil || (*known)[c.id()].CID == 0 {
			return false
		}
		conns[i] = (*known)[c.id()]
		conns[i].Subscriptions = c.Subscriptions
	}
	return true
}
