package evict

import (
	"cmp"
	"context"
	"slices"
	"strings"
)

// Listeners returns the connections with a subscription that begins with prefix. With an error it returns those seen so far. A subscribed
// connection keeps its user and tags, so these are cached and requested again only when a new connection appears.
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

// identify fills in users and tags from the cache, and reports whether all connections were in it.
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
