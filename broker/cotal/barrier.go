package cotal

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/wire"
)

func (o *operation) holder() wire.Holder {
	return wire.Holder{Principal: wire.Principal{Owner: o.Owner, Actor: o.Actor}, LifecycleUID: cmp.Or(o.UID, o.basis.UID)}
}

func (o *operation) family() rows.Family {
	if o.Endpoint != "" {
		return rows.OfInstance(o.Endpoint, o.Instance)
	}
	return rows.OfLifecycle(o.holder().LifecycleUID)
}

// stamp returns the value by which this operation identifies itself in a gate entry or in an alias's head entry.
func (o *operation) stamp() rows.Op {
	return rows.Op{ID: o.id, Kind: strings.TrimPrefix(o.kind, "instance-")}
}

func (o *operation) owns(g rows.Gate) bool {
	return g.Op.ID == o.id && g.Op.Kind == o.stamp().Kind && g.Generation == o.basis.Generation
}

// gateClosed returns the error for a gate that is frozen or retired.
func gateClosed(key string, g rows.Gate) error {
	if g.State == rows.Retired {
		return refuse(Expired, "%s was retired by operation %s", key, g.Op.ID)
	}
	return refuse(Conflict, "%s is frozen by %s %s", key, g.Op.Kind, g.Op.ID).hint("try again when that operation has finished")
}

// errStale is the error for a read that is older than a known write. A former JetStream leader can return such an entry.
func errStale(key string) error {
	return refuse(Unavailable, "%s: the broker returned a stale entry", key).hint("try again")
}

// freeze closes the gate at the generation that the operation started from. If the gate is at a later generation, the operation's last step
// decides whether an earlier attempt moved it.
func (o *operation) freeze(ctx context.Context) error {
	key := o.family().Gate
	_, err := update(ctx, o.p, key, func(g *rows.Gate, revision uint64) (bool, error) {
		switch {
		case revision == 0 || g.Generation < o.basis.Generation:
			return false, errStale(key)
		case o.owns(*g), g.Generation > o.basis.Generation && o.stamp().Kind != rows.Retirement:
			return false, nil
		case g.State != rows.Open:
			return false, lost("%s is %s by %s %s", key, g.State, g.Op.Kind, g.Op.ID)
		case g.Generation > o.basis.Generation:
			return false, lost("another operation has moved %s to generation %d", key, g.Generation)
		}
		g.State, g.Op = rows.Frozen, o.stamp()
		return true, nil
	})
	return err
}

// passed reports whether this operation's freeze has ended. It is called after the freeze, so a gate that is neither frozen by the
// operation nor past it is a stale read.
func (o *operation) passed(g rows.Gate) (bool, error) {
	if g.Generation <= o.basis.Generation && !o.owns(g) {
		return false, errStale(o.family().Gate)
	}
	return !o.owns(g) || g.State == rows.Retired, nil
}

func (o *operation) gatePassed(ctx context.Context) (bool, error) {
	g, _, err := get[rows.Gate](ctx, o.p.auth, o.family().Gate)
	if err = cmp.Or(err, o.p.checkClaim()); err != nil {
		return false, err
	}
	return o.passed(g)
}

// whileFrozen returns a step that is skipped once the freeze has ended, so that a delayed attempt cannot affect the next epoch or lifecycle.
func (o *operation) whileFrozen(name string, do func(context.Context) error) ledger.Step {
	return ledger.Step{Name: name, Done: o.gatePassed, Do: do}
}

// leaveGate unfreezes the gate by applying change to it. It does nothing if this operation's freeze has already ended.
func (o *operation) leaveGate(ctx context.Context, change func(*rows.Gate)) error {
	_, err := update(ctx, o.p, o.family().Gate, func(g *rows.Gate, _ uint64) (bool, error) {
		if passed, err := o.passed(*g); err != nil || passed {
			return false, err
		}
		change(g)
		return true, nil
	})
	return err
}

func (o *operation) openGateAt(ctx context.Context, c *rows.Coordinates) error {
	return o.leaveGate(ctx, func(g *rows.Gate) { *g = rows.Gate{State: rows.Open, Generation: g.Generation + 1, Coordinates: c} })
}

func (o *operation) openGate(ctx context.Context) error { return o.openGateAt(ctx, nil) }

func (o *operation) retireGate(ctx context.Context) error {
	return o.leaveGate(ctx, func(g *rows.Gate) { g.State = rows.Retired })
}

// revokeFamily revokes every credential issued through the frozen gate and evicts its connections. It lists them again after the eviction,
// because the first list may have come from a former JetStream leader with stale data.
func (o *operation) revokeFamily(ctx context.Context) error {
	done := map[string]bool{}
	for first := true; ; first = false {
		creds, err := list[rows.Cred](ctx, o.p.auth, o.family().Cred("*"))
		if err != nil {
			return err
		}
		// Read the gate after listing. If it is still frozen, none of the listed credentials was issued after this operation.
		g, _, err := get[rows.Gate](ctx, o.p.auth, o.family().Gate)
		if err != nil {
			return err
		}
		creds = slices.DeleteFunc(creds, func(c rows.Cred) bool { return done[c.ID] })
		if passed, err := o.passed(g); err != nil || passed || !first && len(creds) == 0 {
			return err
		}
		if err := o.p.revoke(ctx, o.familyRevocation(g, creds)); err != nil {
			return err
		}
		for _, c := range creds {
			done[c.ID] = true
		}
	}
}

func (o *operation) familyRevocation(g rows.Gate, creds []rows.Cred) revocation {
	r := revocation{creds: creds, sessionState: rows.Superseded}
	if g.Op.Kind == rows.Retirement {
		r.sessionState = rows.Retired
	}
	if g.Coordinates == nil {
		r.also = eviction{principal: o.holder().Dot(), lifecycle: o.holder().LifecycleUID}
	} else if g.Generation > 0 {
		// The principal may also be an agent, or serve other instances. Those connections stay valid.
		r.also = eviction{principal: g.Principal, only: []string{"instance:" + o.Instance, "profile:endpoint-serve"}}
	}
	return r
}
