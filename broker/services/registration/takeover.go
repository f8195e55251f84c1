package registration

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// States of a lifecycle and of a gate.
const active, open, retired = "active", "open", "retired"

// Takeover advances a lifecycle and the instances that it serves to a common epoch, and returns it. That epoch is atLeast, or the highest
// that any of them has reached. Their takeovers run concurrently.
func (r *Registrar) Takeover(ctx context.Context, h wire.Holder, instances []cotal.Instance, atLeast uint64) (uint64, error) {
	barriers := []barrier{{id: h.LifecycleUID, read: func() (uint64, cotal.GateStatus, error) {
		status, err := r.Plane.Show(ctx, h.Principal)
		if err == nil && (status.LifecycleUID != h.LifecycleUID || status.State != active) {
			err = refuse(ep.Expired, "", "lifecycle %s of %s has ended", h.LifecycleUID, h.Dot())
		}
		return status.Epoch, status.Gate, err
	}, run: func(op cotal.Op) (uint64, error) { return r.Plane.Takeover(ctx, op, h) }}}
	for _, i := range instances {
		_, unlock, err := r.share(ctx, i.Endpoint)
		if err != nil {
			return 0, err
		}
		defer unlock()
		barriers = append(barriers, r.barrierOf(ctx, i))
	}
	return advance(barriers, atLeast)
}

// advance runs the barriers until all are at a common epoch.
func advance(barriers []barrier, atLeast uint64) (uint64, error) {
	for {
		behind, err := lagging(barriers, &atLeast)
		if err != nil || len(behind) == 0 {
			return atLeast, err
		}
		var group errgroup.Group
		var advanced atomic.Bool
		for id, b := range behind {
			group.Go(func() error {
				_, err := b.run(cotal.Op{ID: id, By: byOperator})
				if err == nil {
					advanced.Store(true)
				}
				return err
			})
		}
		// An eviction fails while the principal reconnects with a credential that another barrier has yet to revoke.
		if err := group.Wait(); err != nil && !(advanced.Load() && errors.Is(err, cotal.ErrUnfinished)) {
			return 0, err
		}
	}
}

// byOperator is the requester that the plane records for takeovers and retirements.
const byOperator = "operator"

// barrier is the takeover of a lifecycle or of an instance.
type barrier struct {
	id   string
	read func() (epoch uint64, gate cotal.GateStatus, err error)
	run  func(cotal.Op) (uint64, error)
}

func (r *Registrar) barrierOf(ctx context.Context, i cotal.Instance) barrier {
	return barrier{id: i.ID + "-" + ep.Digest([]byte(i.Endpoint))[len("sha256:"):][:8], read: func() (uint64, cotal.GateStatus, error) {
		status, err := r.Plane.ShowInstance(ctx, i)
		return status.Epoch, status.Gate, err
	}, run: func(op cotal.Op) (uint64, error) {
		if err := r.closeAnchors(ctx, i); err != nil {
			return 0, err
		}
		return r.Plane.TakeoverInstance(ctx, op, i)
	}}
}

// lagging raises target to the highest current epoch, and returns the barriers that must run next, by operation id. An id is derived from
// the gate's generation, so a repeated request continues the same operation.
func lagging(barriers []barrier, target *uint64) (map[string]barrier, error) {
	epochs, gates, behind := make([]uint64, len(barriers)), make([]cotal.GateStatus, len(barriers)), map[string]barrier{}
	for n, b := range barriers {
		var err error
		if epochs[n], gates[n], err = b.read(); err != nil {
			return nil, err
		}
		*target = max(*target, epochs[n])
	}
	for n, b := range barriers {
		if gates[n].OpKind == "takeover" {
			behind[gates[n].OpID] = b
		} else if epochs[n] < *target || gates[n].State != open {
			behind[fmt.Sprintf("takeover-%s-%d", b.id, gates[n].Generation)] = b
		}
	}
	return behind, nil
}
