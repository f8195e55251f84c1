package reads

import (
	"context"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/internal/fair"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// One allowance is for at most maxWanted messages, or for unbounded in a space without shares.
const maxWanted, unbounded = 64, 10_000

// directCost is about what the broker and a reader spend on a small direct message or task.
const directCost = 500 * time.Microsecond

// allowance tells the caller how much it may send.
func (s *service) allowance(ctx context.Context, c *call) error {
	var want ep.Want
	err := ep.Unmarshal([]byte(c.Name), &want)
	if err != nil || want.Messages < 1 || want.Bytes < 0 || want.Bytes > s.mediator.MaxPayload() {
		return ep.Refuse(ep.BadRequest, "the name must be a JSON object with subject, messages and bytes")
	}
	shares := s.endpoint.Shares
	if shares.Bound(ctx) == 0 {
		return c.page.addValue(c.who.Dash(), 1, ep.Allowance{Messages: unbounded})
	}
	want.Messages = min(want.Messages, maxWanted)
	pause := shares.Pace(c.who.ID, s.Now())
	if pause > 0 { // the further ahead it is, the less it gets
		want.Messages = max(min(want.Messages, int(maxWanted/2*(fair.LongestPause-pause)/fair.LongestPause)), 1)
	}
	allowed, err := s.allow(ctx, c, want)
	if err != nil {
		return err
	}
	allowed.PauseMs = pause.Milliseconds()
	return c.page.addValue(c.who.Dash(), 1, allowed)
}

func (s *service) allow(ctx context.Context, c *call, want ep.Want) (ep.Allowance, error) {
	shares := s.endpoint.Shares
	if a, err := ep.ParseAddress(want.Subject); err == nil && a.Caller == c.who {
		return shares.Pass(ctx, a.Endpoint, c.who, want)
	}
	subject, err := wire.ParseSubject(want.Subject)
	if err != nil || subject.Sender.Dot() != c.who.ID {
		return ep.Allowance{}, denied(c)
	}
	if subject.Kind == wire.KindChat {
		return shares.Pass(ctx, fair.Posts, c.who, want)
	}
	began := time.Now()
	allowed, err := s.Plane.(duty.Rooms).Allow(ctx, want) // it is one, because it has named a bound
	// No service sees these messages, so they are charged in advance.
	weight := float64(allowed.Messages) * fair.Weight(want.Bytes)
	shares.Charge(c.who.ID, time.Since(began)+time.Duration(weight*float64(directCost)), s.Now())
	return allowed, err
}

// dropped lists the posts that the space has dropped from a channel or a pattern.
func (s *service) dropped(ctx context.Context, c *call) error {
	if err := ep.CheckChannel(c.Name); err != nil {
		return err
	} else if !c.acl.MayRead(c.Name) {
		return denied(c)
	}
	plane, ok := s.Plane.(duty.Rooms)
	if !ok {
		return nil
	}
	all, err := plane.Dropped(ctx)
	if err != nil {
		return ep.Refuse(ep.Unavailable, "the authority plane does not answer")
	}
	found := []ep.Dropped{}
	for _, d := range all {
		if channel, is := strings.CutPrefix(d.To, "#"); is && (channel == ">" || ep.Covers(c.Name, channel)) {
			found = append(found, d)
		}
	}
	return c.page.addValue(c.Name, 1, found)
}
