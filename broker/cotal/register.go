package cotal

import (
	"context"
	"errors"

	"github.com/cotalctl/cotalctl/broker/cotal/evictor"
	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/wire"
)

var errNoOutcome = errors.New("no outcome is staged yet")

// Revisions are the store revisions of the records that a registration is based on.
type Revisions struct {
	Registration  uint64 `json:"registrationRevision"` // the revision of the instance's service spec
	NameAuthority uint64 `json:"nameAuthorityRevision"`
}

// BeginRegistration freezes the gate of an instance, creating it at epoch 1 if need be, and revokes and evicts its credentials.
// The caller then writes the registration and calls [Plane.FinishRegistration] or [Plane.AbortRegistration].
//
// serving is the principal that the instance connects as; it never changes. op.By must be the principal of a connection that
// the caller keeps open meanwhile: [Plane.Reconcile] checks that connection to see whether the caller has died.
func (p *Plane) BeginRegistration(ctx context.Context, op Op, i Instance, serving wire.Principal) error {
	if !rows.ValidPrincipal(op.By) {
		return refuse(BadRequest, "the executor of a registration must be OWNER.ACTOR, not %.140q", op.By)
	}
	r := i.request()
	r.Owner, r.Actor = serving.Owner, serving.Actor
	err := p.run(ctx, op, rows.Registration, r)
	if errors.Is(err, errNoOutcome) {
		return nil
	} else if err == nil {
		return refuse(AlreadyExists, "registration %s has ended and no longer holds the gate", op.ID).hint("use a new operation id")
	}
	return err
}

// FinishRegistration reopens the instance's gate, and stores the new revisions in it.
func (p *Plane) FinishRegistration(ctx context.Context, op Op, at Revisions) error {
	o, err := p.registrationOf(ctx, op)
	if err != nil {
		return err
	}
	return o.conclude(ctx, at, func(c *rows.Coordinates) error {
		if at.Registration <= c.Registration || at.NameAuthority < c.NameAuthority {
			return refuse(BadRequest, "the revisions are %d and %d, but the registration's must be above %d and the name authority's at least %d",
				at.Registration, at.NameAuthority, c.Registration, c.NameAuthority)
		}
		c.Registration, c.NameAuthority = at.Registration, at.NameAuthority
		return nil
	})
}

// AbortRegistration reopens the gate at the revisions that it had. The revoked credentials stay revoked.
func (p *Plane) AbortRegistration(ctx context.Context, op Op) error {
	o, err := p.registrationOf(ctx, op)
	if err != nil {
		return err
	}
	return o.conclude(ctx, o.basis.Revisions, keepCoordinates)
}

func keepCoordinates(*rows.Coordinates) error { return nil }

func (o *operation) conclude(ctx context.Context, want Revisions, change func(*rows.Coordinates) error) error {
	out, err := o.stageOutcome(ctx, change)
	if err != nil {
		return explain(err)
	}
	if want != (Revisions{out.Registration, out.NameAuthority}) {
		return refuse(Conflict, "registration %s has already ended, at revision %d", o.id, out.Registration)
	}
	return o.resume(ctx)
}

func (p *Plane) registrationOf(ctx context.Context, op Op) (*operation, error) {
	o, err := p.load(ctx, op.ID)
	switch {
	case err != nil:
		return nil, err
	case o.kind != rows.Registration:
		return nil, refuse(Conflict, "operation %s is not a registration", op.ID)
	case o.By != op.By:
		return nil, refuse(PermissionDenied, "registration %s belongs to %s", op.ID, o.By)
	}
	return o, nil
}

// Reconcile reopens a gate that a dead registration has left frozen: under the same operation, at unchanged revisions
// unless the executor had staged new ones, after a verified eviction. It refuses unless the executor is proven gone.
// An open gate needs nothing. All other operations are the plane's own, and [Plane.Resume] finishes them.
func (p *Plane) Reconcile(ctx context.Context, i Instance) error {
	g, err := p.instanceGate(ctx, i)
	if err != nil || g.State == rows.Open {
		return explain(err)
	} else if g.Op.Kind != rows.Registration {
		return gateClosed(i.family().Gate, g)
	}
	o, err := p.load(ctx, g.Op.ID)
	if err != nil {
		return err
	}
	// SPEC 13.1: "a timeout or an incomplete sweep is unknowability and MUST NOT be read as death"
	if verdict, err := p.config.Evictor.PrincipalLiveness(ctx, o.By); err != nil {
		return refuse(Unavailable, "cannot tell whether %s is gone: %w", o.By, err).hint("the evictor and every server must answer")
	} else if verdict != evictor.Gone {
		return refuse(FailedPrecondition, "%s, which runs registration %s, is %s", o.By, o.id, verdict).hint("let it finish, or stop it")
	}
	if _, err := o.stageOutcome(ctx, keepCoordinates); err != nil {
		return explain(err)
	}
	return o.resume(ctx)
}

func (o *operation) beginRegistration(ctx context.Context) error {
	serving := o.holder().Principal
	if err := checkPrincipal(serving); err != nil {
		return err
	}
	switch g, err := o.p.instanceGate(ctx, Instance{o.Endpoint, o.Instance}); {
	case CodeOf(err) == NotFound:
	case err != nil:
		return err
	case g.State != rows.Open:
		return gateClosed(o.family().Gate, g)
	case g.Principal != serving.Dot():
		return refuse(PermissionDenied, "instance %s belongs to %s, not to %s", o.Instance, g.Principal, serving).hint("use a new instance id")
	default:
		o.basis = basis{Generation: g.Generation, Revisions: Revisions{g.Registration, g.NameAuthority}}
	}
	return o.checkNoOutcome(ctx)
}

func (o *operation) registration() []ledger.Step {
	return []ledger.Step{
		{Name: "create the gate", Do: func(ctx context.Context) error {
			g := rows.Gate{State: rows.Frozen, Op: o.stamp(), Coordinates: &rows.Coordinates{Epoch: 1, Principal: o.holder().Dot()}}
			_, err := update(ctx, o.p, o.family().Gate, ifAbsent(g))
			return err
		}},
		{Name: "freeze the gate", Do: o.freeze},
		{Name: "revoke and evict", Do: o.revokeFamily},
		{Name: "open the gate", Do: o.openAtOutcome},
	}
}

// waitsForExecutor reports whether this is a registration that only the caller that began it or [Plane.Reconcile] may continue.
func (o *operation) waitsForExecutor(ctx context.Context) (bool, error) {
	if o.kind != rows.Registration {
		return false, nil
	}
	if _, revision, err := get[rows.Outcome](ctx, o.p.auth, o.outcomeKey()); err != nil || revision != 0 {
		return false, err
	}
	g, _, err := get[rows.Gate](ctx, o.p.auth, o.family().Gate)
	return g.Generation <= o.basis.Generation && g.State != rows.Retired, err
}
