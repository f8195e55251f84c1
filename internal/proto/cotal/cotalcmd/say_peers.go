package cotalcmd

import (
	"fmt"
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
}

// find resolves a name to the agent that was activated under it, even if that agent is offline. It fails if another owner's peer of that
// name is online, so that a message never goes to the wrong one of the two.
func (p *peers) find(name string) (to cotal.Destination, err error) {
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
