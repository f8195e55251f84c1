package cotal

import (
	"context"
	"fmt"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/wire"
)

// Retire retires a lifecycle permanently and frees its alias. If the lifecycle's obligations still have unfinished work, it stops after the
// eviction, with [ErrUnfinished]. If another operation has retired the lifecycle, the error wraps [ErrRetired].
func (p *Plane) Retire(ctx context.Context, op Op, h wire.Holder) error {
	if err := checkHolder(h); err != nil {
		return err
	}
	return p.run(ctx, op, rows.Retirement, about(h))
}

func (o *operation) beginRetirement(ctx context.Context) error {
	head, err := o.p.headOf(ctx, o.holder())
	if err != nil {
		return err
	}
	g, err := require[rows.Gate](ctx, o.p.auth, o.family().Gate)
	o.basis.Generation = g.Generation
	switch {
	case err != nil || o.owns(g):
		return err
	case head.State == rows.Retired:
		return refuse(Conflict, "%s was %w by operation %s", o.holder().Principal, ErrRetired, g.Op.ID)
	case head.State == rows.Retiring:
		return refuse(Conflict, "%s is being retired by operation %s", o.holder().Principal, head.Op.ID).hint("continue that operation")
	case g.State != rows.Open:
		return gateClosed(o.family().Gate, g)
	}
	return nil
}

func (o *operation) retirement() []ledger.Step {
	return []ledger.Step{
		{Name: "freeze the gate", Do: o.freeze},
		o.whileFrozen("mark the head", o.markRetiring),
		{Name: "revoke and evict", Do: o.revokeFamily},
		o.whileFrozen("drain the obligations", o.drain),
		o.whileFrozen("record the frontier and remove the durables", o.cleanUp),
		{Name: "retire the gate", Do: o.retireGate},
		{Name: "retire the head", Do: o.retireHead},
	}
}

func (o *operation) markRetiring(ctx context.Context) error {
	return o.editHead(ctx, func(h *rows.Head, _ uint64) (bool, error) {
		if h.UID != o.UID {
			return false, errStale(rows.HeadKey(o.holder().Principal))
		} else if h.State != rows.Active {
			return false, nil
		}
		h.State, h.Op = rows.Retiring, o.stamp()
		return true, nil
	})
}

func (o *operation) drain(ctx context.Context) error {
	if o.p.config.Drain == nil {
		return o.checkObligations(ctx)
	}
	return o.p.config.Drain(ctx, o.id, o.UID)
}

// checkObligations passes only if every obligation has ended (SPEC 13.8). Work that was accepted but has not finished makes it fail.
func (o *operation) checkObligations(ctx context.Context) error {
	all, err := o.p.config.Claim.ScanRecords(ctx, "oblig."+o.UID+".>")
	if err != nil {
		return err
	}
	for _, r := range all {
		var v struct {
			State string `json:"state"`
		}
		if err := r.Decode(&v); err != nil {
			return err
		}
		switch v.State {
		case "rejected", "terminal":
		case "provisional", "accepted":
			return refuse(FailedPrecondition, "%s is %s", r.Key, v.State).
				hint("the principal is revoked and evicted; the retirement can finish when its obligations are settled")
		default:
			return fmt.Errorf("%s: %w: an obligation has no state %.40q", r.Key, ledger.ErrCorrupt, v.State)
		}
	}
	return nil
}

func (o *operation) cleanUp(ctx context.Context) error {
	grants, err := require[rows.Grants](ctx, o.p.auth, grantsKey(o.UID))
	if err != nil {
		return err
	}
	params, key := agentParams(o.holder(), grants.Params), "frontier."+o.UID
	f, err := updateRecord(ctx, o.p, minter(o.holder(), true), key, func(f *rows.Frontier, revision uint64) (_ bool, err error) {
		if revision == 0 {
			f.UID, f.OpID = o.UID, o.id
			f.Streams, err = o.p.config.Provisioner.Frontiers(ctx, params)
		}
		return revision == 0, err
	})
	if err != nil {
		return err
	}
	if f.OpID != o.id {
		return fmt.Errorf("%s: %w: it names operation %s", key, ledger.ErrCorrupt, f.OpID)
	}
	return o.p.config.Provisioner.Remove(ctx, params)
}

func (o *operation) retireHead(ctx context.Context) error {
	return o.editHead(ctx, func(h *rows.Head, revision uint64) (bool, error) {
		switch {
		case revision != 0 && (h.UID != o.UID || h.State == rows.Retired): // already done; the alias may belong to a new lifecycle by now
			return false, nil
		case h.Op != o.stamp():
			return false, errStale(rows.HeadKey(o.holder().Principal))
		}
		h.State, h.Op = rows.Retired, rows.Op{}
		return true, nil
	})
}
