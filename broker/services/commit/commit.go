// Package commit serves the command "settle", the only path by which an instance's results become facts and records (§13.9). Start at the
// table of steps in commit.go.
//
// An instance names the accepted request that it ran, and reports the outcome. Everything else in a fact comes from the stored acceptance. The
// first terminal fact wins, and is returned to every later attempt.
package commit

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/internal/goalindex"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

type service struct {
	*duty.Env
	endpoints sync.Map // maps a name to its *endpoint
}

// endpoint commits for one endpoint. Its login cannot write for any other.
type endpoint struct {
	*duty.Env
	name           string
	contract       *ep.Contract
	facts, records store.Store
	changes        *changes
	goals          *goalindex.Index // nil without an action
}

// request is a call of the command "settle" by an instance whose epoch is current.
type request struct {
	ep.Settle
	from ep.Caller    // the instance's lifecycle
	d    *ep.Decision // the acceptance that the request names; nil for steps of the kind noWork
}

// The kinds of acceptance that a step applies to.
const (
	noWork = iota
	effectWork
	poolWork
	anyWork
)

var steps = map[string]struct {
	about int
	run   func(*endpoint, context.Context, *request) (ep.Settled, error)
}{
	ep.StepClaim:      {effectWork, (*endpoint).claim},
	ep.StepKeep:       {effectWork, (*endpoint).claim},
	ep.StepLaunch:     {effectWork, (*endpoint).claim},
	ep.StepYield:      {effectWork, (*endpoint).claim},
	ep.StepFinish:     {effectWork, (*endpoint).finish},
	ep.StepCancel:     {noWork, (*endpoint).cancel},
	ep.StepCheckpoint: {effectWork, (*endpoint).checkpoint},
	ep.StepExtend:     {noWork, (*endpoint).extend},
	ep.StepFire:       {noWork, (*endpoint).fire},
	ep.StepResume:     {noWork, (*endpoint).resume},
	ep.StepLease:      {poolWork, (*endpoint).lease},
	ep.StepRenew:      {poolWork, (*endpoint).renew},
	ep.StepCommit:     {poolWork, (*endpoint).commit},
	ep.StepName:       {anyWork, (*endpoint).claimName},
	ep.StepUnname:     {anyWork, (*endpoint).claimName},
	ep.StepReceipt:    {anyWork, (*endpoint).storeReceipt},
	ep.StepMigrate:    {noWork, (*endpoint).migrate},
	ep.StepChanges:    {noWork, (*endpoint).awaitChanges},
}

// Start adds the command "settle", and opens a connection for each endpoint that has a journal command.
func Start(ctx context.Context, g *duty.Group, d *duty.Delivery) error {
	s := &service{Env: g.Env}
	d.Handle(ep.SettleCommand, s.settle)
	d.Settle = func(ctx context.Context, from ep.Caller, step ep.Settle) (ep.Settled, error) {
		return s.run(ctx, &request{Settle: step, from: from})
	}
	return g.EachEndpoint(ctx, "commit", func(ctx context.Context, g *duty.Group, registered *duty.Endpoint) error {
		if !registered.Contract.Journaled() {
			return nil
		}
		name := registered.Endpoint
		nc, err := g.Dial(ctx, "commit", duty.InAuthority, duty.Params{"endpoint": name})
		if err != nil {
			return err
		}
		goals, err := goalindex.Open(ctx, g, registered)
		if err == nil {
			s.endpoints.Store(name, &endpoint{g.Env, name, registered.Contract, store.Stream(nc, g.Space.Stream("EPF")),
				store.Bucket(nc, g.Space.Bucket("records")), newChanges(g.Context(), g.Now()), goals})
		}
		return err
	})
}

func (s *service) settle(ctx context.Context, call *rail.Request) (any, error) {
	r := &request{from: call.Address.Caller}
	if err := ep.UnmarshalClosed(call.Args, &r.Settle); err != nil {
		return nil, ep.Refuse(ep.BadRequest, "the arguments are unreadable: %v", err)
	}
	answer, err := s.run(ctx, r)
	switch _, refused := errors.AsType[*ep.Error](err); {
	case err == nil || refused:
		return answer, err
	case errors.Is(err, errDamaged) || errors.Is(err, store.ErrMarker):
		return nil, ep.Errorf(ep.Internal, ep.Unknown, "%v", err)
	}
	return nil, ep.Errorf(ep.Unavailable, ep.Unknown, "%v", err)
}

func (s *service) run(ctx context.Context, r *request) (none ep.Settled, err error) {
	step, ok := steps[r.Step]
	if !ok {
		return none, ep.Refuse(ep.BadRequest, "there is no step %.32q", r.Step)
	} else if err := s.authorize(ctx, r); err != nil {
		return none, err
	}
	found, ok := s.endpoints.Load(r.Endpoint)
	if !ok {
		return none, ep.Refuse(ep.Unavailable, "%s has no journal command, or has only just been registered", r.Endpoint)
	}
	e := found.(*endpoint)
	if step.about != noWork {
		if r.d, err = e.acceptance(ctx, r.Caller, r.ID); err != nil {
			return none, err
		} else if step.about != anyWork && (r.d.Pool() != "") != (step.about == poolWork) || r.Pool != "" && r.Pool != r.d.Pool() {
			return none, ep.Refuse(ep.FailedPrecondition, "work with the route %s does not take the step %s", r.d.Route, r.Step)
		}
	}
	answer, err := step.run(e, ctx, r)
	if err != nil {
		return none, err
	}
	return e.askForReceipt(ctx, r, answer)
}

// authorize refuses a request unless it comes from the instance that it names, in that instance's current epoch.
func (s *service) authorize(ctx context.Context, r *request) error {
	self, err := duty.Current(ctx, s.Registry.Records, r.Endpoint, r.Incarnation)
	refusal, refused := errors.AsType[*ep.Error](err)
	switch {
	case err != nil && (!refused || refusal.Code != ep.Expired):
		return err
	case self.ID != r.from.ID:
		return ep.Refuse(ep.PermissionDenied, "%s is not instance %s of %s", r.from.ID, r.Instance, r.Endpoint)
	case err == nil && self == r.from:
		return nil
	case err == nil:
		refusal = ep.Refuse(ep.Expired, "lifecycle %s of %s is retired", r.from.UID, r.from.ID)
	}
	refusal.Details = []ep.Detail{{Kind: ep.Superseded}}
	return refusal
}

var errDamaged = errors.New("it is damaged")

// decode parses a stored fact or record, and rejects unknown fields. For an absent entry it leaves value unchanged.
func decode(stored store.Entry, value any) error {
	if stored.Seq == 0 {
		return nil
	} else if err := ep.UnmarshalClosed(stored.Data, value); err != nil {
		return damaged(stored.Key, err)
	}
	return nil
}

func damaged(key string, why any) error { return fmt.Errorf("%s: %w: %v", key, errDamaged, why) }

// get reads and decodes a key. It returns nil if the key has no message.
func get[T any](ctx context.Context, from store.Store, key string) (value *T, err error) {
	stored, err := from.Get(ctx, key)
	if err == nil {
		err = decode(stored, &value)
	}
	return value, err
}

// create writes value unless the key exists, and returns the stored value.
func create[T any](ctx context.Context, to store.Store, key string, value T) (*T, error) {
	data, err := ep.Marshal(value)
	if err != nil {
		return nil, err
	}
	stored, err := to.Create(ctx, key, data)
	winner := new(T)
	if err == nil {
		err = decode(stored, winner)
	}
	return winner, err
}

// edit applies change to a record, and writes the record if it has changed. An absent record starts as the zero value.
func edit[T comparable](ctx context.Context, records store.Store, key string, change func(*T) error) (value *T, err error) {
	_, err = records.Edit(ctx, key, func(stored store.Entry) ([]byte, error) {
		value = new(T)
		if err := decode(stored, value); err != nil {
			return nil, err
		}
		old := *value
		if err := change(value); err != nil || *value == old {
			return nil, err
		}
		return ep.Marshal(value)
	})
	return value, err
}
