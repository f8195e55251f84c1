package cotalcmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// peers sends messages, and resolves the names in them. It is not safe for concurrent use.
type peers struct {
	app   *app.App
	flags clientFlags
	conn  *cotal.Conn

	roster []wire.Presence // cached for one heartbeat interval
	read   time.Time

	known  []ep.Peer // all that can get messages; cached as long, and nil if the services do not tell
	listed time.Time

	checked string // the name that was last found not to be retired; cached as long
	active  string // its id, if the services have told that it is active
	at      time.Time

	noted string // the last note, which is not repeated
}

// A draft is a message for a channel, a peer or a role.
type draft struct {
	channel, peer, role string
	text                string
	mentions            []string
	resend              string // the id of an attempt whose outcome is unknown
	options             []cotal.SendOption
}

// ownID matches the ids that the client makes. A stream compares the ids of all senders, so a made-up one could suppress a message.
var ownID = lazy.Regexp(`^[A-Z2-7]{26}$`)

// post sends a message. After the broker has stored it, post prints a note if the peer is offline, and returns warnings about unknown roles
// and mentions.
func (p *peers) post(d draft) (id string, warnings []*ep.Error, err error) {
	if d.resend != "" && !ownID().MatchString(d.resend) {
		return "", nil, ep.Refuse(ep.BadRequest, "%.40q is not the id of an earlier attempt", d.resend)
	}
	to, note := cotal.Channel(d.channel), ""
	if d.role != "" {
		to = cotal.Role(d.role)
	} else if d.peer != "" {
		if to, note, err = p.find(d.peer); err != nil {
			if failure, ok := errors.AsType[*cotal.Error](err); ok && d.resend != "" {
				failure.Outcome = ep.Unknown
			}
			return d.resend, nil, err
		}
	}
	ctx, cancel := p.flags.bounded(p.app)
	defer cancel()
	if id, err = p.conn.Post(ctx, to, d.text, append(d.options, cotal.Mention(d.mentions...), cotal.Resend(d.resend))...); err != nil {
		return id, nil, err
	}
	if note != "" && note != p.noted {
		p.noted = note
		fmt.Fprintln(p.app.Stderr, "cotalctl:", note)
	}
	return id, p.doubts(d.role, d.mentions), nil
}

// find returns the destination of a name, unless nobody has it, or that principal is retired. The message would never arrive.
func (p *peers) find(name string) (to cotal.Destination, note string, err error) {
	if name != p.checked || time.Since(p.at) > wire.HeartbeatInterval {
		usual := wire.FullID(name)
		id, state := p.stateOf(name)
		if state != "" && state != "active" {
			return to, "", ep.Refuse(ep.Expired, "%s is %s, and would never get the message", id, state)
		} else if id != usual && p.lacks(func(peer ep.Peer) bool { return peer.ID == usual }) {
			return to, "", p.errUnknown(name)
		}
		p.checked, p.at = name, time.Now()
		p.active = id
	}
	return p.resolve(name)
}

// errUnknown says that no principal was activated under a name, and who may be meant.
func (p *peers) errUnknown(name string) error {
	owned := slice.Filter(p.known, func(peer ep.Peer) bool { return nameOf(peer) == name })
	if len(owned) == 0 {
		return ep.Refuse(ep.NotFound, "the space has no peer %s%s", name, nearest(name, slice.Map(p.known, nameOf)))
	}
	ids := sorted.Set(slice.Map(owned, func(peer ep.Peer) string { return peer.ID }))
	return ep.Refuse(ep.Conflict, "every %s has an owner: write to @%s", name, strings.Join(ids, ", or to @"))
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
func (p *peers) resolve(name string) (to cotal.Destination, note string, err error) {
	usual := wire.FullID(name)
	if _, invalid := wire.ParsePrincipal(usual); invalid != nil || usual == name {
		return cotal.Peer(name), "", nil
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
		return to, "", ep.Refuse(ep.Conflict, "several peers are called %s: write to one of @%s", name, strings.Join(ids, ", @"))
	case len(ids) == 1 && ids[0] != usual:
		return to, "", ep.Refuse(ep.Conflict, "the %s that is present has another owner: write to @%s, or to @%s", name, ids[0], usual)
	case err != nil: // sending works without the roster
		note = fmt.Sprintf("the roster cannot be read, so @%s is taken to be %s", name, usual)
	case len(ids) == 0 && p.active == usual:
		note = fmt.Sprintf("no %s is present, so the message waits for %s", name, usual)
	case len(ids) == 0:
		note = fmt.Sprintf("no %s is present, so the message waits for %s, if that exists", name, usual)
	}
	return cotal.Peer(usual), note, nil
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

// lacks reports whether the services know that no peer matches. It asks them again before it says so.
func (p *peers) lacks(match func(ep.Peer) bool) bool {
	if time.Since(p.listed) < wire.HeartbeatInterval && (p.known == nil || slices.ContainsFunc(p.known, match)) {
		return false
	}
	ctx, cancel := context.WithTimeout(p.app.Ctx, min(p.flags.Timeout.Duration(), wire.HeartbeatInterval))
	defer cancel()
	var err error
	if p.known, err = p.conn.Peers(ctx); err != nil {
		p.known = nil
	}
	p.listed = time.Now()
	return p.known != nil && !slices.ContainsFunc(p.known, match)
}

// doubts returns a warning for a role, and for each mention, that nobody has. Such a message is still sent: a role may get a holder later.
func (p *peers) doubts(role string, mentions []string) (warnings []*ep.Error) {
	if role != "" && p.lacks(func(peer ep.Peer) bool { return peer.Role == role }) {
		roles := slice.Map(p.known, func(peer ep.Peer) string { return peer.Role })
		warnings = append(warnings, ep.Errorf(ep.NotFound, ep.Executed, "nobody has the role %s, so the task waits for its first holder%s", role,
			nearest(role, roles)))
	}
	for _, name := range mentions {
		name = strings.TrimPrefix(name, "@")
		if p.lacks(func(peer ep.Peer) bool { return strings.EqualFold(nameOf(peer), name) }) {
			warnings = append(warnings, ep.Errorf(ep.NotFound, ep.Executed, "the space has no peer %.64q, so that mention wakes nobody%s", name,
				nearest(name, slice.Map(p.known, nameOf))))
		}
	}
	return warnings
}

func nameOf(peer ep.Peer) string { return ep.Caller{ID: peer.ID}.Principal().Actor }

// nearest is the end of a message about an unknown name.
func nearest(name string, known []string) string {
	const most = 3
	known = slices.DeleteFunc(sorted.Set(known), func(other string) bool { return other == "" || other == registration.Services.Actor })
	if known = source.Nearest(name, known); len(known) == 0 {
		return ""
	}
	return "; the nearest: " + strings.Join(known[:min(len(known), most)], ", ")
}
