// Package canonicalizer decides the submissions of every endpoint that has a journal command (§13.4). Each submission ends in
// one fact: it is accepted, rejected or quarantined. It is acknowledged after all that follows from the fact is stored.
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
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const service = "canonicalizer"

// Start runs a canonicalizer and a sweep of the obligations for each endpoint with a journal command.
func Start(ctx context.Context, g *duty.Group, _ *duty.Delivery) error {
	return g.EachEndpoint(ctx, service, func(ctx context.Context, g *duty.Group, e *duty.Endpoint) error {
		if !e.Contract.Journaled() {
			return nil
		}
		c, err := open(ctx, g, e)
		if err != nil {
			return err
		}
		g.Go(service, c.run)
		g.Go("admission", (&admission.Sweeper{Mediator: c.mediator, Damaged: c.report}).Run)
		return nil
	})
}

// canonicalizer is that of one endpoint. It has one submission at a time.
type canonicalizer struct {
	*duty.Env
	endpoint     string
	contract     *ep.Contract
	submissions  *store.Durable
	facts, items store.Store
	pools        map[string]*pool
	mediator     *admission.Mediator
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
		facts: store.Stream(nc, g.Space.Stream("EPF")), items: store.Stream(nc, g.Space.Stream("EPW")),
		mediator: admission.New(mediator, g.Space, e.Endpoint, g.Now),
		submissions: &store.Durable{Conn: ingress, Stream: g.Space.Stream("EPJ"), Name: "canon_" + token,
			Filter: g.Space.Subject("epj", token, ">"), MaxAckPending: 1}}
	for _, name := range e.Contract.Pools() {
		c.pools[name] = &pool{durable: admission.PoolDurable(nc, g.Space, e.Endpoint, name)}
		if _, err := c.pools[name].durable.Info(ctx); err != nil {
			return nil, err
		}
	}
	return c, c.submissions.Ensure(ctx)
}

// run decides one submission after the other. It pulls the next while the answer to the last is on its way, and waits for that
// answer before it goes on.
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

// ahead starts a request, and returns what waits for it.
func ahead(request func() error) (wait func() error) {
	wait = sync.OnceValue(request)
	go func() { _ = wait() }() // whoever waits gets the error
	return wait
}

// process stores all that follows from a submission, and returns the answer to its delivery.
func (c *canonicalizer) process(ctx context.Context, m *store.Delivery) (string, error) {
	ctx, cancel := context.WithCancel(ctx) // ends a read that nobody has waited for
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
		if err := c.unchanged(ctx); err != nil {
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
	// Asking again does not mend it, and the next submission must go on.
	if fault = c.refusalFor(err); s.decision != nil {
		return store.Ack, nil
	}
	return store.Term, c.quarantine(ctx, s, fault)
}

// unchanged fails if the endpoint has a new contract. A refusal is for good, so it must not come from the old one.
func (c *canonicalizer) unchanged(ctx context.Context) error {
	var head ep.Govern
	if _, err := duty.Read(ctx, c.Registry.Records, ep.GovernKey(c.endpoint), &head); err != nil {
		return err
	} else if slices.Equal(head.ClusterDigests, c.contract.Digests) {
		return nil
	}
	// The group is about to be replaced.
	return cmp.Or(store.Sleep(ctx, 5*time.Second), fmt.Errorf("%s has a new contract", c.endpoint))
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

// report names damage to the operator.
func (c *canonicalizer) report(err error) {
	c.Count("admission", "damaged")
	c.Log.Error("damaged", "service", service, "endpoint", c.endpoint, "error", err.Error())
}

// refusalFor returns what a fact says of an error, or nil if the error is no answer.
func (c *canonicalizer) refusalFor(err error) *ep.Error {
	if errors.Is(err, admission.ErrDamaged) {
		c.report(err)
		return ep.Refuse(ep.Internal, "%v", err)
	}
	refusal, _ := errors.AsType[*ep.Error](err)
	return refusal
}
