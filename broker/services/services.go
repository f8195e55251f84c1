// Package services runs the trusted services of a Cotal space: they decide submissions, record results, arm timers, deliver durable
// messages and read for agents. Each is a package below this one, and logs in with its own profile. None holds a key.
//
// Every write is create-only or a compare-and-set, and every message is acknowledged last. So a copy can be killed at any point, and the
// next one ends in the same state.
//
// A journaled call is accepted or rejected by package canonicalizer, with package admission. The endpoint's instance runs it, commit stores the
// result, and the caller fetches the result through package reads.
package services

import (
	"context"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/canonicalizer"
	"github.com/cotalctl/cotalctl/broker/services/commit"
	"github.com/cotalctl/cotalctl/broker/services/delivery"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/feed"
	"github.com/cotalctl/cotalctl/broker/services/reads"
	"github.com/cotalctl/cotalctl/broker/services/records"
	"github.com/cotalctl/cotalctl/broker/services/timers"
)

// drainWait is how long Stop waits for calls in flight.
const drainWait = 500 * time.Millisecond

// Service starts one service in the group, and returns once it has checked its durables. ctx bounds only the start.
type Service func(ctx context.Context, g *duty.Group, d *duty.Delivery) error

// All returns the services that every space needs.
func All() []Service {
	return []Service{
		// Messages:
		reads.Start,
		delivery.Start,
		feed.Start,

		// Decisions:
		canonicalizer.Start,

		// Results:
		commit.Start,
		records.Start,
		timers.Start,
	}
}

// Copy is the active copy of a space's services. Other copies wait as standbys.
type Copy struct {
	group    *duty.Group
	delivery *duty.Delivery
}

// Start starts the services, and returns when they answer. The caller must ensure that no other copy is active.
func Start(ctx context.Context, env duty.Env, services ...Service) (*Copy, error) {
	c := &Copy{group: duty.NewGroup(context.WithoutCancel(ctx), &env)}
	if err := c.start(ctx, services); err != nil {
		c.group.Stop()
		return nil, err
	}
	return c, nil
}

func (c *Copy) start(ctx context.Context, services []Service) (err error) {
	if c.group.Registry, err = duty.OpenRegistry(ctx, c.group); err != nil {
		return err
	}
	if c.delivery, err = duty.OpenDelivery(ctx, c.group); err != nil {
		return err
	}
	for _, start := range services {
		if err := start(ctx, c.group, c.delivery); err != nil {
			return err
		}
	}
	return c.delivery.Listen(c.group.Context())
}

// Context ends when the copy is stopped or has failed. Its cause says why. Call [Copy.Stop] in both cases.
func (c *Copy) Context() context.Context { return c.group.Context() }

// Stop returns when all work has ended and all connections are closed.
func (c *Copy) Stop() {
	patience, cancel := context.WithTimeout(c.group.Context(), drainWait)
	defer cancel()
	c.delivery.Drain(patience)
	c.group.Stop()
}
