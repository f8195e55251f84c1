// Package reads serves the command read (§13.9 Mediated reads). It reads for callers that have no JetStream permissions, checks each call
// against the ACL entry of the caller's lifecycle, and answers on the caller's own reply rail. Start at fill in reads.go.
package reads

import (
	"context"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	maxWait    = time.Minute
	answerTime = 250 * time.Millisecond // a wait ends this long before the call's deadline
)

type service struct {
	*duty.Group
	endpoint       *duty.Delivery
	mediator       *nats.Conn // connected to the space's account; reads the data that all callers may see
	acls           store.Store
	facts, records *source
	roster         *store.Mirror[duty.Peer]
	holders        *store.Mirror[duty.Holder]
	instances      instances
	logins         logins
}

// call is one read by a caller whose lifecycle is current.
type call struct {
	ep.Query
	who   ep.Caller
	acl   *ep.ACL
	began time.Time
	until time.Time // when the wait ends
	page  pager
}

// Start adds the command read.
func Start(ctx context.Context, g *duty.Group, d *duty.Delivery) error {
	return start(ctx, g, d, maxLogins)
}

func start(ctx context.Context, g *duty.Group, d *duty.Delivery, loginLimit int) error {
	own := duty.Params{"endpoint": ep.Delivery}
	authority, err := g.Dial(ctx, "read-mediator", duty.InAuthority, own)
	if err != nil {
		return err
	}
	mediator, err := g.Dial(ctx, "read-mediator", duty.InSpace, own)
	if err != nil {
		return err
	}
	s := &service{Group: g, endpoint: d, mediator: mediator, acls: store.Bucket(authority, g.Space.Bucket("acl")),
		holders: duty.Holders(authority, g.Space),
		facts:   &source{Store: store.Stream(authority, g.Space.Stream("EPF")), prefix: g.Space.Subject("epf", "")},
		records: &source{Store: g.Registry.Records}, roster: duty.Roster(mediator, g.Space),
		instances: instances{records: g.Registry.Records, keys: map[string][]string{}},
		logins:    logins{group: g, limit: loginLimit, open: map[loginKey]*login{}}}
	g.Go("read", s.logins.closeIdle)
	d.Handle(ep.ReadCommand, s.read)
	return nil
}

func (s *service) read(ctx context.Context, r *rail.Request) (any, error) {
	c := &call{who: r.Address.Caller, began: r.Arrived}
	err := ep.UnmarshalClosed(r.Args, &c.Query)
	if err != nil {
		return nil, ep.Refuse(ep.BadRequest, "the query is unreadable: %v", err)
	} else if c.Max < 0 || c.Offset < 0 || c.After > ep.MaxInteger {
		return nil, ep.Refuse(ep.BadRequest, "max, offset or after is out of range")
	}
	deadline, _ := ctx.Deadline()
	c.until = c.began.Add(min(time.Duration(min(c.WaitMs, uint64(maxWait.Milliseconds())))*time.Millisecond, deadline.Sub(c.began)-answerTime))
	c.page = newPager(c.Query, int(s.endpoint.Conn.MaxPayload()))
	if c.WaitMs > 0 {
		var cancel func()
		ctx, cancel = context.WithCancel(ctx)
		defer cancel()
		defer context.AfterFunc(s.endpoint.Serving, cancel)()
	}
	if c.acl, err = s.Registry.Authorize(ctx, s.acls, c.who); err == nil {
		err = s.fill(ctx, c)
	}
	return c.page.Page, duty.Refusal(err)
}

// confirm authorizes a call again if it had to wait for its items, because the caller's lifecycle may have ended meanwhile.
func (s *service) confirm(ctx context.Context, c *call, items int) (err error) {
	if items == 0 || time.Since(c.began) < answerTime {
		return nil
	}
	c.acl, err = s.Registry.Authorize(ctx, s.acls, c.who)
	return err
}

func (s *service) fill(ctx context.Context, c *call) error {
	switch c.Of {
	case ep.OfArtifact:
		return s.artifact(ctx, c)
	case ep.OfMapping:
		return s.mapping(ctx, c)
	case ep.OfPeer:
		return s.peer(ctx, c)
	case ep.OfPeers:
		return s.peers(ctx, c)
	case ep.OfWaiting:
		return s.waiting(ctx, c)
	case ep.OfAllowance:
		return s.allowance(ctx, c)
	case ep.OfDropped:
		return s.dropped(ctx, c)
	case ep.OfRelation:
		return s.relation(ctx, c)
	case ep.OfGrants:
		return s.grants(ctx, c)
	case ep.OfChannel:
		return s.history(ctx, c)
	case ep.OfChannels:
		return s.channels(ctx, c)
	case ep.OfRoster:
		return s.presence(ctx, c)
	}
	switch {
	case c.Name == "" && accountOf[c.Of] != "":
		return s.pending(ctx, c)
	case c.Of == ep.OfRecord:
		return s.named(ctx, c, s.records, s.mayReadRecord)
	case c.Of == ep.OfDecisions, c.Of == ep.OfResults:
		return s.named(ctx, c, s.facts, s.mayReadFact)
	case accountOf[c.Of] != "":
		return ep.Refuse(ep.BadRequest, "a read of %s takes no name", c.Of)
	}
	return ep.Refuse(ep.BadRequest, "%.40q is not a kind of data that can be read", c.Of)
}
