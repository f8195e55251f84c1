package cotalcmd

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// peers resolves bare peer names. It is not safe for concurrent use.
type peers struct {
	app   *app.App
	flags clientFlags
	conn  *cotal.Conn

	roster []wire.Presence // cached for one heartbeat interval
	read   time.Time

	checked string // the name that was last found not to be retired; cached as long
	at      time.Time
}

// find returns the destination of a name, unless that principal is retired and would never get the message.
func (p *peers) find(name string) (to cotal.Destination, err error) {
	if name != p.checked || time.Since(p.at) > wire.HeartbeatInterval {
		if id, state := p.stateOf(name); state != "" && state != "active" {
			return to, ep.Refuse(ep.Expired, "%s is %s, and would never get the message", id, state)
		}
		p.checked, p.at = name, time.Now()
	}
	return p.resolve(name)
}

// meant returns the ids that a name can stand for: the agent that was activated under it, and that of the principal's own owner.
func (p *peers) meant(name string) []string {
	if strings.Contains(name, ".") {
		return []string{name}
	}
	return slices.Compact([]string{wire.FullID(name), p.conn.Self().Principal().Owner + "." + name})
}

// stateOf returns the first of the ids that exists. The state is "" if the services do not tell, because sending does not need them.
func (p *peers) stateOf(name string) (id, state string) {
	ctx, cancel := context.WithTimeout(p.app.Ctx, min(p.flags.Timeout.Duration(), wire.HeartbeatInterval))
	defer cancel()
	for _, id := range p.meant(name) {
		if page, _ := p.conn.Read(ctx, ep.Query{Of: ep.OfPeer, Name: id}); len(page.Items) > 0 && ep.Unmarshal(page.Items[0].Data, &state) == nil {
			return id, state
		}
	}
	return "", ""
}

// present returns the lifecycle of the one peer of that name who is online.
func (p *peers) present(name string) (ep.Target, error) {
	ctx, cancel := p.flags.bounded(p.app)
	defer cancel()
	roster, err := p.conn.Roster(ctx)
	roster = slices.DeleteFunc(roster, func(peer wire.Presence) bool {
		return peer.Status == wire.StatusOffline || peer.Card.ID != name && !strings.HasSuffix(peer.Card.ID, "."+name)
	})
	switch {
	case err != nil:
		return ep.Target{}, err
	case len(roster) == 0:
		return ep.Target{}, ep.Refuse(ep.NotFound, "no %s is online: name the target as OWNER.ACTOR.UID", name)
	case len(roster) > 1:
		return ep.Target{}, ep.Refuse(ep.Conflict, "several peers are called %s: name one as OWNER.ACTOR", name)
	case !slices.Contains(p.meant(name), roster[0].Card.ID):
		return ep.Target{}, ep.Refuse(ep.Conflict, "the %s that is online has another owner: if you mean it, write %s", name, roster[0].Card.ID)
	}
	return ep.Caller{ID: roster[0].Card.ID, UID: roster[0].LifecycleUID}.Target(), nil
}

// resolve resolves a name to the agent that was activated under it, even if that agent is offline. It fails if another owner's peer of that
// name is online, so that a message never goes to the wrong one of the two.
func (p *peers) resolve(name string) (to cotal.Destination, err error) {
	usual := wire.FullID(name)
	if _, invalid := wire.ParsePrincipal(usual); invalid != nil || usual == name {
		return cotal.Peer(name), nil
	}
	ids := p.named(name)
	if len(ids) == 0 || time.Since(p.read) > wire.HeartbeatInterval {
		ctx, cancel := p.flags.bounded(p.app)
		defer cancel()
		p.roster, err = p.conn.Roster(ctx)
		p.read, ids = time.Now(), p.named(name)
	}
	switch {
	case len(ids) > 1:
		return to, ep.Refuse(ep.Conflict, "several peers are called %s: write to one of @%s", name, strings.Join(ids, ", @"))
	case len(ids) == 1 && ids[0] != usual:
		return to, ep.Refuse(ep.Conflict, "the %s that is present has another owner: write to @%s, or to @%s", name, ids[0], usual)
	case err != nil: // sending works without the roster
		fmt.Fprintf(p.app.Stderr, "cotalctl: the roster cannot be read, so @%s is taken to be %s\n", name, usual)
	case len(ids) == 0:
		fmt.Fprintf(p.app.Stderr, "cotalctl: no %s is present, so the message waits for %s, if that exists\n", name, usual)
	}
	return cotal.Peer(usual), nil
}

// named returns the ids of the present peers with this actor name. It matches the authenticated id, not the self-reported name on the card.
func (p *peers) named(name string) (ids []string) {
	for _, peer := range p.roster {
		if strings.HasSuffix(peer.Card.ID, "."+name) {
			ids = append(ids, peer.Card.ID)
		}
	}
	return ids
}
