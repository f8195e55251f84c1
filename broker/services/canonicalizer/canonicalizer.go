// Package canonicalizer decides the submissions of every endpoint that has a journal command (§13.4). Each submission ends in one fact:
// accepted, rejected or quarantined. It is acknowledged only after the fact and all resulting writes are stored. Start at process in
// canonicalizer.go.
package canonicalizer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/admission"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/internal/fair"
	"github.com/cotalctl/cotalctl/broker/services/internal/goalindex"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const service = "canonicalizer"

// Start runs a canonicalizer and an admission.Sweeper for each endpoint that has a journal command.
func Start(ctx context.Context, g *duty.Group, d *duty.Delivery) error {
	return g.EachEndpoint(ctx, service, func(ctx context.Context, g *duty.Group, e *duty.Endpoint) error {
		if !e.Contract.Journaled() {
			return nil
		}
		c, err := open(ctx, g, e)
		if err != nil {
			return err
		}
		c.shares = d.Shares
		c.shares.SetGate(e.Endpoint, c.allow)
		g.Go(service, c.run)
		g.Go("admission", (&admission.Sweeper{Mediator: c.mediator, Damaged: c.report}).Run)
		if c.goals != nil {
			c.goals.Found = c.recall
			g.Go(service, c.goals.Sweep)
		}
		return nil
	})
}

// canonicalizer decides the submissions of one endpoint, one at a time.
type canonicalizer struct {
	*duty.Env
	endpoint     string
	contract     *ep.Contract
	submissions  *store.Durable
	facts, items store.Store
	pools        map[string]*pool
	mediator     *admission.Mediator
	goals        *goalindex.Index // nil without an action
	shares       duty.Shares
	callers      callers
}

func open(ctx context.Context, g *duty.Group, e *duty.Endpoint) (*canonicalizer, error) {
	params, token := duty.Params{"endpoint": e.Endpoint}, ep.Token(e.Endpoint)
	mediator, err := g.Dial(ctx, admission.Profile, duty.InAuthority, params)
	if err != nil {
		return nil, err
	}
	ingress, err := g.Dial(ctx, service, duty.InSpace, params)
	if err != nil {
		return nil, err
	}
	pools := []any{}
	for _, name := range e.Contract.Pools() {
		pools = append(pools, name)
	}
	nc, err := g.Dial(ctx, service, duty.InAuthority, duty.Params{"endpoint": e.Endpoint, "pools": pools})
	if err != nil {
		return nil, err
	}
	c := &canonicalizer{Env: g.Env, endpoint: e.Endpoint, contract: e.Contract, pools: map[string]*pool{},
		callers: callers{queues: map[queueKey]*queue{}, facts: map[string]fair.Meter{}},
		facts:   store.Stream(nc, g.Space.Stream("EPF")), items: store.Stream(nc, g.Space.Stream("EPW")),
		mediator: admission.New(mediator, g.Space, e.Endpoint, g.Now),
		submissions: &store.Durable{Conn: ingress, Stream: g.Space.Stream("EPJ"), Name: "canon_" + token,
			Filter: g.Space.Subject("epj", token, ">"), MaxAckPending: 1}}
	for _, name := range e.Contract.Pools() {
		c.pools[name] = &pool{durable: admission.PoolDurable(nc, g.Space, e.Endpoint, name)}
		if _, err := c.pools[name].durable.Info(ctx); err != nil {
			return nil, err
		}
	}
	if c.goals, err = goalindex.Open(ctx, g, e); err != nil {
		return nil, err
	}
	return c, c.submissions.Ensure(ctx)
}

// run decides submissions in order. It pulls the next one while the acknowledgement of the last is in flight, but waits for that
// acknowledgement before deciding.
func (c *canonicalizer) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answered := func() error { return nil }
	return c.submissions.Consume(ctx, 1, func(ctx context.Context, batch []*store.Delivery) error {
		if err := answered(); err != nil {
			return err
		}
		answer, err := c.process(ctx, batch[0])
		if err == nil {
			answered = ahead(func() error { return batch[0].Answer(ctx, answer) })
		}
		return err
	})
}

// ahead starts request in the background, and returns a function that waits for its result.
func ahead(request func() error) (wait func() error) {
	wait = sync.OnceValue(request)
	go func() { _ = wait() }() // the caller of wait gets the error
	return wait
}

// process decides a submission, stores the resulting writes, and returns the acknowledgement to send.
func (c *canonicalizer) process(ctx context.Context, m *store.Delivery) (string, error) {
	ctx, cancel := context.WithCancel(ctx) // cancels the background read of the caller's mapping, if nothing waits for it
	defer cancel()
	s, fault := newSubmission(m.Msg, c.contract)
	if s.seq = m.Seq; fault == nil {
		s.readCaller = ahead(func() (err error) {
			s.caller, err = c.mediator.Current(ctx, s.address.Caller.Target())
			return err
		})
		fault = s.parse()
	}
	if fault != nil {
		if err := c.checkContractCurrent(ctx); err != nil {
			return "", err
		}
		return store.Term, c.quarantine(ctx, s, fault)
	}
	err := c.decide(ctx, s)
	if err == nil && s.decision.Pool() != "" {
		err = c.enqueue(ctx, s.decision, s.fresh)
	}
	if err == nil {
		err = c.mediator.Follow(ctx, s.decision, s.proof)
	}
	if !errors.Is(err, admission.ErrDamaged) {
		return store.Ack, err
	}
	// Retrying cannot fix damage, and must not block the next submission.
	if fault = c.refusalFor(err); s.decision != nil {
		return store.Ack, nil
	}
	return store.Term, c.quarantine(ctx, s, fault)
}

// checkContractCurrent fails if the endpoint has a new contract. A refusal is permanent, so it must not be based on the old contract.
func (c *canonicalizer) checkContractCurrent(ctx context.Context) error {
	var head ep.Govern
	if _, err := duty.Read(ctx, c.Registry.Records, ep.GovernKey(c.endpoint), &head); err != nil {
		return err
	} else if slices.Equal(head.ClusterDigests, c.contract.Digests) {
		return nil
	}
	// Wait: this canonicalizer is restarted as soon as the changed contract is noticed.
	return cmp.Or(retry.Sleep(ctx, 5*time.Second), fmt.Errorf("%s has a new contract", c.endpoint))
}

func (c *canonicalizer) quarantine(ctx context.Context, s *submission, why *ep.Error) error {
	data, err := ep.MarshalCanonical(s.quarantine(why, c.Now()))
	if err == nil {
		_, err = c.facts.Create(ctx, ep.QuarantineSubject(c.Space, c.endpoint, s.seq), data)
	}
	if err == nil {
		c.Count(service, ep.Quarantined)
	}
	return err
}

// report logs and counts a damaged record.
func (c *canonicalizer) report(err error) {
	c.Count("admission", "damaged")
	c.Log.Error("damaged", "service", service, "endpoint", c.endpoint, "error", err.Error())
}

// refusalFor converts err into the refusal to store in a fact. It returns nil for an error that should be retried.
func (c *canonicalizer) refusalFor(err error) *ep.Error {
	if errors.Is(err, admission.ErrDamaged) {
		c.report(err)
		return ep.Refuse(ep.Internal, "%v", err)
	}
	refusal, _ := errors.AsType[*ep.Error](err)
	return refusal
}
