//go:build integration

package change

import (
	"fmt"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file asks the server which subscriptions a run of apply ends, and compares the plan with that.

// liveClient is a client that is connected when a run begins.
type liveClient struct {
	names    []string // what a plan may call its user
	secret   string
	conn     *changeConn
	subjects []string // its subscriptions before the run
	ended    []string // those that the run has ended
	out      bool     // the server no longer admits it
}

// served returns the subjects of the subscriptions that the server has for a connection.
func (c *changeConn) served() []string {
	c.flush()
	options := &server.ConnzOptions{CID: natstest.Must(c.nc.GetClientID())(c.t), Subscriptions: true}
	list := natstest.Must(c.t.server.Connz(options))(c.t)
	if len(list.Conns) != 1 {
		c.t.Fatalf("got %d connections for one client id, want 1", len(list.Conns))
	}
	return list.Conns[0].Subs
}

func newLiveClient(conn *changeConn, secret string, names ...string) *liveClient {
	token, _ := jwt.ParseDecoratedJWT([]byte(secret))
	if claims, err := jwt.DecodeUserClaims(token); err == nil {
		names = append(names, claims.Name, claims.Subject)
	}
	return &liveClient{names: names, secret: secret, conn: conn, subjects: conn.served()}
}

// resume finds out what the client has lost. If the server has closed its connection, it logs in and subscribes again, as libraries do.
func (c *liveClient) resume(t *changeTarget) {
	conn := c.conn
	if !conn.alive() {
		conn = t.dial(t.login(c.secret))
		if conn == nil {
			c.out = true
			c.ended = c.subjects
			return
		}
		defer conn.hangUp()
		for _, subject := range c.subjects {
			conn.subscribe(subject)
		}
	}
	c.ended = flowWithout(c.subjects, conn.served()...)
}

// hangUp returns when the server has forgotten the connection, so that no later plan can name it.
func (c *changeConn) hangUp() {
	id := natstest.Must(c.nc.GetClientID())(c.t)
	natstest.OK(c.t, c.t.server.DisconnectClientByID(id))
	c.nc.Close()
}

func (c *liveClient) called(name string) bool { return slices.Contains(c.names, name) }

func (w *changeWorld) liveLogins() (clients []*liveClient) {
	for _, l := range w.logins {
		if l.conn.alive() {
			clients = append(clients, newLiveClient(l.conn, l.secret, l.user.profile+"."+l.user.name))
		}
	}
	return clients
}

// liveClients knows the users of a profile that next renames by both names.
func (w *flowWorld) liveClients(next flowPolicy) (clients []*liveClient) {
	for _, c := range w.clients {
		if !c.conn.alive() {
			continue
		}
		var names []string
		for _, s := range slices.Concat(w.policy.Services, next.Services) {
			switch {
			case s.first() != c.first:
			case c.user == flowMinted: // it has the name of its profile
				names = append(names, s.Name)
			default:
				names = append(names, s.Name+"."+c.user)
			}
		}
		clients = append(clients, newLiveClient(c.conn, c.secret, names...))
	}
	return clients
}

// listen makes some clients subscribe to their service's topic.
func (w *flowWorld) listen() {
	for _, c := range w.clients {
		s, declared := w.owner(c)
		if declared && w.extra.chance(50) && w.reconnect(c) {
			w.note("%s.%s subscribes to %s", s.Name, c.user, s.Subscribe)
			c.conn.subscribe(s.Subscribe)
		}
	}
}

// liveEnding is a subscription of which a plan says that it ends.
type liveEnding struct{ subject, user string }

// endings also returns the number of subjects that a long list only counts.
func (r changeResult) endings() (all []liveEnding, more int) {
	for _, i := range r.Items {
		list, ends := strings.CutPrefix(i.Measured, "ends the live subscription to ")
		if !ends {
			continue
		}
		for part := range strings.SplitSeq(list, "; ") {
			var n int
			if _, err := fmt.Sscanf(part, "and %d more", &n); err == nil {
				more += n
			} else if subject, users, named := strings.Cut(part, " of "); named {
				for user := range strings.SplitSeq(users, ", ") {
					all = append(all, liveEnding{subject, user})
				}
			}
		}
	}
	return all, more
}

// checkLive checks that a run names each subscription that it ends, or its user. If it applies its grants, it must name no other.
func (w *changeWorld) checkLive(clients []*liveClient, r changeResult) {
	endings, more := r.endings()
	unnamed := map[string][]string{} // the names of a user, by subject
	for _, c := range clients {
		c.resume(w.target)
		w.counts["live subscriptions that stayed"] += len(c.subjects) - len(c.ended)
		for _, subject := range c.ended {
			switch {
			case slices.ContainsFunc(r.Disconnect, c.called):
				w.counts["live subscriptions of disconnected users"]++
			case slices.ContainsFunc(endings, func(e liveEnding) bool { return e.subject == subject && c.called(e.user) }):
				w.counts["live subscriptions that ended as planned"]++
			case c.out:
				w.fail("a subscriber is disconnected and not named", "%v, with %s; the plan disconnects %v", c.names, subject, r.Disconnect)
			default:
				unnamed[subject] = c.names
			}
		}
	}
	if len(unnamed) > more {
		w.fail("a live subscription ends and is not named", "%v", unnamed)
	}
	if !r.Applied {
		return
	}
	for _, e := range endings {
		if !slices.ContainsFunc(clients, func(c *liveClient) bool { return c.called(e.user) && slices.Contains(c.ended, e.subject) }) {
			w.fail("the plan ends a subscription that survives", "%s of %s", e.subject, e.user)
		}
	}
	for _, user := range r.Disconnect {
		if !slices.ContainsFunc(clients, func(c *liveClient) bool { return c.called(user) && c.out }) {
			w.fail("the plan disconnects a user who stays", "%s", user)
		}
	}
}
