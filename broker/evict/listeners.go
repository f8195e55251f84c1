package evict

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"golang.org/x/sync/singleflight"
)

// Listeners returns the connections with a subscription that begins with prefix. With an error it returns those seen so far. A subscribed
// connection keeps its user and tags, so these are cached and requested again only when a new connection appears.
func (e *Evictor) Listeners(ctx context.Context, prefix string) ([]Conn, error) {
	deaf := func(c Conn) bool {
		return !slices.ContainsFunc(c.Subscriptions, func(subject string) bool { return strings.HasPrefix(subject, prefix) })
	}
	accounts := e.config.Accounts
	if e.config.Listening != "" {
		accounts = []string{e.config.Listening}
	}
	servers, rosterErr := e.config.Roster.of(ctx, e)
	conns, err := e.connections(ctx, servers, accounts, query{Subs: true})
	if conns = slices.DeleteFunc(conns, deaf); e.identify(conns) {
		return conns, cmp.Or(rosterErr, err)
	}
	conns, err = e.connections(ctx, servers, accounts, query{Subs: true, Auth: true})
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

// Roster lets the evictors that have the same observer ask the servers for their names once a second, instead of once each. Evictions never
// use it. The zero value is ready.
type Roster struct {
	asking singleflight.Group
	last   atomic.Pointer[rollCall]
}

type rollCall struct {
	servers []server
	err     error
	at      time.Time
}

// of returns the servers that e must hear from. r may be nil.
func (r *Roster) of(ctx context.Context, e *Evictor) ([]server, error) {
	if r == nil {
		return e.roster(ctx)
	}
	if last := r.last.Load(); last == nil || time.Since(last.at) > time.Second {
		select {
		case <-ctx.Done():
			return nil, ctx.Err()
		case <-r.asking.DoChan("", func() (any, error) {
			servers, err := e.roster(context.WithoutCancel(ctx)) // others wait for it too; Config.Timeout ends it
			r.last.Store(&rollCall{servers, err, time.Now()})
			return nil, nil
		}):
		}
	}
	last := r.last.Load()
	return last.servers, last.err
}
