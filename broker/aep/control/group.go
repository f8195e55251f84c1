package control

import (
	"crypto/rand"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/login"
	"github.com/cotalctl/cotalctl/wire/aep"
)

// A group holds the links of one login on this instance. They share a broker connection, so their messages stay in order and one heartbeat
// covers them all.
type group struct {
	router *Router
	login  *login.Login
	id     string
	asked  chan struct{}
	empty  chan struct{} // closed when the last link has left
	users  int           // number of links; guarded by router.mu

	mu       sync.Mutex // also guards the claims of the links
	links    map[*Link]bool
	claims   int
	n, since uint64
}

// join returns the login's group, or nil if the router is closed.
func (r *Router) join(l *login.Login) *group {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ctx.Err() != nil {
		return nil
	}
	g := r.groups[l]
	if g == nil {
		g = &group{
			router: r, login: l, id: r.id + rand.Text()[:12], since: 1,
			asked: make(chan struct{}, 1), empty: make(chan struct{}), links: map[*Link]bool{},
		}
		r.groups[l] = g
		r.running.Go(g.run)
	}
	g.users++
	return g
}

func (r *Router) leave(g *group) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if g.users--; g.users == 0 {
		delete(r.groups, g.login)
		close(g.empty)
	}
}

func (g *group) run() {
	defer g.close()
	tick := time.NewTicker(g.router.cfg.Beat)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			g.beat(false)
		case <-g.asked:
			g.beat(true)
		case <-g.empty:
			return
		case <-g.login.Context().Done():
			return
		case <-g.router.ctx.Done():
			return
		}
	}
}

// beat sends a heartbeat. If repeat is set, it first publishes all claims again.
func (g *group) beat(repeat bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.claims == 0 || !g.login.Conn().IsConnected() {
		return
	}
	if repeat {
		g.since = g.n + 1
		for l := range g.links {
			for session := range l.claims {
				g.publish(l.id, l.message(session))
			}
		}
	}
	g.publish(g.id, aep.Claim{Since: g.since})
}

// publish ignores errors: other instances notice the gap in the message numbers and ask for the claims again.
func (g *group) publish(link string, m aep.Claim) {
	g.n++
	m.Group, m.N = g.id, g.n
	_ = g.login.Conn().Publish(g.router.cfg.Space.Claim(g.login.Party(), link), m.Bytes())
}

func (g *group) close() {
	g.mu.Lock()
	links := slices.Collect(maps.Keys(g.links))
	g.links = nil
	g.mu.Unlock()
	for _, l := range links {
		l.Close()
	}
	if g.login.Context().Err() != nil { // an ended login cannot publish, so the relay's connection withdraws its claims
		_ = g.router.cfg.Conn.Publish(g.router.cfg.Space.Who(), []byte(endedPrefix+g.login.Party()+" "+g.id))
	}
}
