package cotal

import (
	"context"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Instance names one instance of an endpoint.
type Instance struct {
	Endpoint string // the dotted name, such as com.acme.billing
	ID       string
}

func (i Instance) family() rows.Family { return rows.OfInstance(i.Endpoint, i.ID) }

func (i Instance) request() request { return request{Endpoint: i.Endpoint, Instance: i.ID} }

func (i Instance) check() error {
	if !wire.ValidEndpoint(i.Endpoint) || !ep.ValidUID(i.ID) {
		return refuse(BadRequest, "instance %.80q of %.80q needs an id of 26 to 32 characters from a-z 0-9, and a valid endpoint name", i.ID, i.Endpoint)
	}
	return nil
}

func (p *Plane) instanceGate(ctx context.Context, i Instance) (rows.Gate, error) {
	if err := i.check(); err != nil {
		return rows.Gate{}, err
	}
	g, revision, err := get[rows.Gate](ctx, p.auth, i.family().Gate)
	if err == nil && revision == 0 {
		err = refuse(NotFound, "instance %s of %s is not registered", i.ID, i.Endpoint)
	}
	return g, err
}

// observeInstance reads the open gate of an instance at the given epoch. It is the first step of a mint.
func (p *Plane) observeInstance(ctx context.Context, i Instance, epoch uint64) (observed, error) {
	g, err := p.instanceGate(ctx, i)
	switch {
	case err != nil:
		return observed{}, err
	case g.State != rows.Open:
		return observed{}, gateClosed(i.family().Gate, g)
	case g.Registration == 0:
		return observed{}, refuse(FailedPrecondition, "the registration of instance %s was aborted", i.ID).hint("register it again")
	case g.Epoch != epoch:
		return observed{}, refuse(Expired, "instance %s of %s is at epoch %d, not %d", i.ID, i.Endpoint, g.Epoch, epoch)
	}
	return observed{principal: g.Principal, uid: i.ID, endpoint: i.Endpoint, generation: g.Generation, epoch: g.Epoch}, nil
}

// MintInstance is [Plane.MintStatic] for an instance. The JWT must be of the profile endpoint-serve, for the gate's principal. Read
// generation from the gate before reading the registration that the JWT's grants are compiled from.
func (p *Plane) MintInstance(ctx context.Context, i Instance, epoch, generation uint64, userJWT string) (Credential, error) {
	seen, err := p.observeInstance(ctx, i, epoch)
	if err != nil {
		return Credential{}, explain(err)
	}
	if seen.generation != generation {
		return Credential{}, refuse(Conflict, "%s is at generation %d, not %d", i.family().Gate, seen.generation, generation).
			hint("read the registration again")
	}
	return p.mintStatic(ctx, seen, userJWT, "instance:"+i.ID, "profile:endpoint-serve")
}

// TakeoverInstance is [Plane.Takeover] for an instance.
func (p *Plane) TakeoverInstance(ctx context.Context, op Op, i Instance) (epoch uint64, err error) {
	return p.runTakeover(ctx, op, kindInstanceTakeover, i.request())
}

// RetireInstance revokes and evicts the credentials of an instance and closes its gate permanently.
func (p *Plane) RetireInstance(ctx context.Context, op Op, i Instance) error {
	return p.run(ctx, op, kindInstanceRetirement, i.request())
}

func (o *operation) beginInstance(ctx context.Context) error {
	g, err := o.p.instanceGate(ctx, Instance{o.Endpoint, o.Instance})
	if err != nil {
		return err
	}
	o.basis = basis{Generation: g.Generation, Epoch: g.Epoch}
	switch {
	case o.owns(g):
		return nil
	case g.State == rows.Retired && o.kind == kindInstanceRetirement:
		return refuse(Conflict, "instance %s was %w by operation %s", o.Instance, ErrRetired, g.Op.ID)
	case g.State != rows.Open:
		return gateClosed(o.family().Gate, g)
	}
	return o.checkNoOutcome(ctx)
}

func (o *operation) outcomeKey() string { return "stage." + o.id + ".outcome" }

// checkNoOutcome rejects the id of a finished operation. It looks for the outcome entry, which remains after the intent has expired.
func (o *operation) checkNoOutcome(ctx context.Context) error {
	_, revision, err := get[rows.Outcome](ctx, o.p.auth, o.outcomeKey())
	if err == nil && revision != 0 {
		return refuse(Conflict, "operation %s has already finished", o.id).hint("use a new operation id")
	}
	return err
}

func (o *operation) instanceTakeover() []ledger.Step {
	return []ledger.Step{
		{Name: "freeze the gate", Do: o.freeze},
		{Name: "revoke and evict", Do: o.revokeFamily},
		o.whileFrozen("stage the epoch", func(ctx context.Context) error {
			_, err := o.stageOutcome(ctx, func(c *rows.Coordinates) error { c.Epoch++; return nil })
			return err
		}),
		{Name: "open the gate", Do: o.openAtOutcome},
	}
}

func (o *operation) instanceRetirement() []ledger.Step {
	return []ledger.Step{
		{Name: "freeze the gate", Do: o.freeze},
		{Name: "revoke and evict", Do: o.revokeFamily},
		{Name: "retire the gate", Do: o.retireGate},
	}
}

// stageOutcome stores the coordinates at which the gate will reopen; the first write wins. An open gate names no operation, so this entry is
// also the later proof that this operation held the gate.
func (o *operation) stageOutcome(ctx context.Context, change func(*rows.Coordinates) error) (rows.Outcome, error) {
	return update(ctx, o.p, o.outcomeKey(), func(out *rows.Outcome, revision uint64) (bool, error) {
		if revision != 0 {
			return false, nil
		}
		g, _, err := get[rows.Gate](ctx, o.p.auth, o.family().Gate)
		if err != nil {
			return false, err
		} else if !o.owns(g) {
			return false, refuse(Conflict, "operation %s does not hold %s", o.id, o.family().Gate)
		}
		*out = rows.Outcome{OpID: o.id, Coordinates: *g.Coordinates}
		return true, change(&out.Coordinates)
	})
}

func (o *operation) openAtOutcome(ctx context.Context) error {
	passed, err := o.gatePassed(ctx)
	if err != nil {
		return err
	}
	out, revision, err := get[rows.Outcome](ctx, o.p.auth, o.outcomeKey())
	switch {
	case err != nil:
		return err
	case revision != 0:
		return o.openGateAt(ctx, &out.Coordinates)
	case passed:
		return lost("another operation has changed %s", o.family().Gate)
	}
	return errNoOutcome
}
