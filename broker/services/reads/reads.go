// Package reads serves the command read (§13.9 Mediated reads): it reads for callers that hold no JetStream right, compares
// each call with the ACL row of the caller's lifecycle, and answers on the caller's own reply rail.
package reads

import (
	"context"
	"errors"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	maxWait    = time.Minute
	answerTime = 250 * time.Millisecond // that a wait leaves of the call's deadline
)

type service struct {
	*duty.Group
	acls           store.Store
	facts, records *source
	instances      instances
	maxPayload     func() int64
}

// call is one read by a caller whose lifecycle is current.
type call struct {
	ep.Query
	who   ep.Caller
	acl   *ep.ACL
	until time.Time // the end of its wait
	page  pager
}

// Start adds the command read.
func Start(ctx context.Context, g *duty.Group, d *duty.Delivery) error {
	mediator, err := g.Dial(ctx, "read-mediator", duty.InAuthority, duty.Params{"endpoint": ep.Delivery})
	if err != nil {
		return err
	}
	// The writer of facts reads those of every endpoint: no grant can confine a read from the leader.
	commit, err := g.Dial(ctx, "commit", duty.InAuthority, duty.Params{"endpoint": ep.Delivery})
	if err != nil {
		return err
	}
	s := &service{Group: g, acls: store.Bucket(mediator, g.Space.Bucket("acl")), maxPayload: d.Conn.MaxPayload,
		facts:   &source{Store: store.Stream(commit, g.Space.Stream("EPF")), prefix: g.Space.Subject("epf", "")},
		records: &source{Store: g.Registry.Records}, instances: instances{records: g.Registry.Records, keys: map[string][]string{}}}
	d.Handle(ep.ReadCommand, s.read)
	return nil
}

func (s *service) read(ctx context.Context, r *rail.Request) (any, error) {
	c, began := &call{who: r.Address.Caller}, time.Now()
	err := ep.UnmarshalClosed(r.Args, &c.Query)
	if err != nil {
		return nil, ep.Refuse(ep.BadRequest, "the query is unreadable: %v", err)
	} else if c.Max < 0 || c.Offset < 0 || c.After > ep.MaxInteger {
		return nil, ep.Refuse(ep.BadRequest, "max, offset or after is out of range")
	}
	deadline, _ := ctx.Deadline()
	c.until = began.Add(min(time.Duration(min(c.WaitMs, uint64(maxWait.Milliseconds())))*time.Millisecond, deadline.Sub(began)-answerTime))
	c.page = newPager(c.Query, int(s.maxPayload()))
	if c.acl, err = s.Registry.Authorize(ctx, s.acls, c.who); err == nil {
		err = s.fill(ctx, c)
	}
	if err == nil && len(c.page.Items) > 0 && time.Since(began) > answerTime { // the lifecycle may have ended during the wait
		_, err = s.Registry.Authorize(ctx, s.acls, c.who)
	}
	if _, refused := errors.AsType[*ep.Error](err); err != nil && !refused {
		s.Count("read", "failed")
		err = ep.Refuse(ep.Unavailable, "%v", err)
	}
	return c.page.Page, err
}

func (s *service) fill(ctx context.Context, c *call) error {
	switch c.Of {
	case ep.OfArtifact:
		return s.artifact(ctx, c)
	case ep.OfMapping:
		return s.mapping(ctx, c)
	case ep.OfGrants:
		return s.grants(ctx, c)
	case ep.OfRecord:
		return s.named(ctx, c, s.records, s.mayReadRecord)
	case ep.OfDecisions, ep.OfResults:
		return s.named(ctx, c, s.facts, s.mayReadFact)
	}
	return ep.Refuse(ep.BadRequest, "there is no read of %.40q", c.Of)
}
