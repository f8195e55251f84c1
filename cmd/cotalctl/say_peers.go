package main

import (
	"fmt"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// peers finds whom a bare name means. One goroutine at a time may use it.
type peers struct {
	app   *app
	flags clientFlags
	conn  *cotal.Conn

	roster []wire.Presence // kept for a heartbeat, so that a burst of messages reads it once
	read   time.Time
}

// find returns the agent that was activated by the name, which may be away. If another owner's peer of that name is present, it
// refuses: choosing that one would hand a namesake the messages of whoever is away.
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
	case err != nil: // sending needs no service
		fmt.Fprintf(p.app.stderr, "cotalctl: the roster cannot be read, so @%s is %s\n", name, usual)
	case len(ids) == 0:
		fmt.Fprintf(p.app.stderr, "cotalctl: no %s is present, so the message waits for %s, if that exists\n", name, usual)
	}
	return cotal.Peer(usual), nil
}

// named goes by the actor in the id, which the broker has authenticated. The name on a card is only a claim.
func (p *peers) named(name string) (ids []string) {
	for _, peer := range p.roster {
		if strings.HasSuffix(peer.Card.ID, "."+name) {
			ids = append(ids, peer.Card.ID)
		}
	}
	return ids
}
