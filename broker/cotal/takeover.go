package cotal

import (
	"context"

	"github.com/cotalctl/cotalctl/broker/cotal/internal/rows"
	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/wire"
)

// Takeover revokes every credential of a lifecycle, evicts its connections, and only then advances the epoch, which it
// returns. The lifecycle keeps its UID, its grants and its durables.
func (p *Plane) Takeover(ctx context.Context, op Op, h wire.Holder) (epoch uint64, err error) {
	if err := checkHolder(h); err != nil {
		return 0, err
	}
	return p.runTakeover(ctx, op, rows.Takeover, about(h))
}

func (p *Plane) runTakeover(ctx context.Context, op Op, kind string, r request) (epoch uint64, err error) {
	if err := p.run(ctx, op, kind, r); err != nil {
		return 0, err
	}
	o, err := p.load(ctx, op.ID)
	if err != nil {
		return 0, err
	}
	return o.basis.Epoch + 1, nil
}

func (o *operation) beginTakeover(ctx context.Context) error {
	seen, err := o.p.observe(ctx, o.holder())
	if err == nil && seen.head.LastTakeover == o.id {
		return refuse(Conflict, "takeover %s has already finished", o.id).hint("use a new operation id")
	}
	o.basis = basis{Generation: seen.generation, Epoch: seen.epoch}
	return err
}

func (o *operation) takeover() []ledger.Step {
	return []ledger.Step{
		{Name: "freeze the gate", Do: o.freeze},
		{Name: "revoke and evict", Do: o.revokeFamily},
		o.whileFrozen("advance the epoch", o.advanceEpoch),
		{Name: "confirm the epoch", Do: o.confirmEpoch},
		{Name: "open the gate", Do: o.openGate},
	}
}

func (o *operation) advanceEpoch(ctx context.Context) error {
	return o.editHead(ctx, func(h *rows.Head, _ uint64) (bool, error) {
		if h.UID != o.UID || h.Epoch != o.basis.Epoch {
			return false, nil
		}
		h.Epoch, h.LastTakeover, h.Root = h.Epoch+1, o.id, ""
		return true, nil
	})
}

// confirmEpoch fails unless this takeover advanced the epoch. Another takeover may have started at the same generation and won.
func (o *operation) confirmEpoch(ctx context.Context) error {
	key := rows.HeadKey(o.holder().Principal)
	h, err := require[rows.Head](ctx, o.p.records, key)
	if err != nil || h.UID == o.UID && h.LastTakeover == o.id {
		return err
	}
	if passed, err := o.gatePassed(ctx); err != nil {
		return err
	} else if !passed {
		return errStale(key)
	}
	return lost("another operation has moved %s to epoch %d of lifecycle %s", o.holder().Principal, h.Epoch, h.UID)
}
