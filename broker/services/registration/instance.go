package registration

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// States of a lifecycle and of a gate.
const active, open, retired = "active", "open", "retired"

// Select returns the name of the instance with the given name or id. If instance is "", it returns the names of all instances, sorted.
func Select(head ep.Govern, endpoint, instance string) ([]string, error) {
	if len(head.ClusterDigests) == 0 {
		return nil, refuse(ep.NotFound, "cotalctl endpoint show lists them", "%s is not registered", endpoint)
	} else if instance == "" {
		return slices.Sorted(maps.Keys(head.Instances)), nil
	}
	name, id := lookup(head, instance)
	if id == "" {
		return nil, refuse(ep.NotFound, "cotalctl endpoint show lists them", "%s has no instance %.80s", endpoint, instance)
	}
	return []string{name}, nil
}

// share locks an endpoint's domain in shared mode and returns its head. It first finishes any pending registration of the endpoint.
func (r *Registrar) share(ctx context.Context, endpoint string) (head ep.Govern, unlock func(), err error) {
	for {
		if unlock, err = r.lock(ctx, endpoint, shared); err != nil {
			return head, nil, err
		}
		if head, err = r.Head(ctx, endpoint); err == nil && head.Slot == nil {
			return head, unlock, nil
		}
		if unlock(); err == nil {
			err = r.finishPending(ctx, endpoint)
		}
		if err != nil {
			return head, nil, err
		}
	}
}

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
	for {
		behind, err := lagging(barriers, &atLeast)
		if err != nil || len(behind) == 0 {
			return atLeast, err
		}
		var group errgroup.Group
		for id, b := range behind {
			group.Go(func() error { _, err := b.run(cotal.Op{ID: id, By: byOperator}); return err })
		}
		if err := group.Wait(); err != nil {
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

// ended reports whether the removal of an instance has begun.
func (r *Registrar) ended(ctx context.Context, head ep.Govern, id string) (bool, error) {
	gate, err := r.Plane.ShowInstance(ctx, cotal.Instance{Endpoint: head.Endpoint, ID: id})
	if err != nil {
		return false, err
	}
	status, err := r.Plane.Show(ctx, principalOf(head.Endpoint, head.Owner, id))
	return gate.Gate.OpKind == "retirement" || status.Gate.OpKind == "retirement" || Reserved(head.Endpoint) && status.LifecycleUID != id, err
}

// Remove retires one instance, or all if instance is "", and returns their names. The endpoint keeps its contract, its governed
// traits and its accepted work for a later instance.
func (r *Registrar) Remove(ctx context.Context, endpoint, instance string) ([]string, error) {
	head, unlock, err := r.share(ctx, endpoint)
	if err != nil {
		return nil, err
	}
	defer unlock()
	names, err := Select(head, endpoint, instance)
	if err != nil {
		return nil, err
	}
	var group errgroup.Group
	group.SetLimit(parallel)
	for _, name := range names {
		group.Go(func() error { return r.remove(ctx, head, name) })
	}
	return names, group.Wait()
}

// remove retires one instance. It deletes the name from the head last, so that a later call still finds an interrupted removal and finishes
// it.
func (r *Registrar) remove(ctx context.Context, head ep.Govern, name string) error {
	i := cotal.Instance{Endpoint: head.Endpoint, ID: head.Instances[name]}
	who := principalOf(i.Endpoint, head.Owner, i.ID)
	if err := r.closeAnchors(ctx, i); err != nil {
		return err
	}
	var group errgroup.Group
	group.Go(func() error { return r.retireInstance(ctx, i) })
	if !Reserved(i.Endpoint) {
		group.Go(func() error { return r.retirePrincipal(ctx, who) })
	}
	if err := errors.Join(group.Wait(), r.markRemoved(ctx, i)); err != nil {
		return err
	}
	params := cotal.Params{"endpoint": i.Endpoint, "instance": i.ID, "epoch": "1", "timers": true,
		"commands": []any{cotal.Params{"name": "any", "class": wire.ClassEphemeral}}} // placeholder: the timers' durable has the same name under any contract
	if err := r.OfInstance.Remove(ctx, params); err != nil {
		return err
	}
	return r.editHead(ctx, i.Endpoint, func(head *ep.Govern) error {
		maps.DeleteFunc(head.Instances, func(_, id string) bool { return id == i.ID })
		return nil
	})
}

func (r *Registrar) retireInstance(ctx context.Context, i cotal.Instance) error {
	b := r.barrierOf(ctx, i)
	_, gate, err := b.read()
	if err != nil || gate.State == retired {
		return err
	}
	return r.Plane.RetireInstance(ctx, retirement(b.id, gate), i)
}

func (r *Registrar) retirePrincipal(ctx context.Context, who wire.Principal) error {
	status, err := r.Plane.Show(ctx, who)
	if err != nil || status.State == retired {
		return err
	}
	return r.Plane.Retire(ctx, retirement(status.LifecycleUID, status.Gate), wire.Holder{Principal: who, LifecycleUID: status.LifecycleUID})
}

func retirement(id string, gate cotal.GateStatus) cotal.Op {
	return cotal.Op{ID: fmt.Sprintf("retire-%s-%d", id, gate.Generation), By: byOperator}
}

// markRemoved sets Removed in the instance's spec once its gate is retired, so that readers of the registry stop expecting it.
func (r *Registrar) markRemoved(ctx context.Context, i cotal.Instance) error {
	if status, err := r.Plane.ShowInstance(ctx, i); err != nil || status.Gate.State != retired {
		return err
	}
	return r.write(ctx, i.Endpoint, i.ID, func(records store.Store) error {
		_, err := records.Edit(ctx, ep.ServiceKey(i.Endpoint, i.ID, "spec"), func(old store.Entry) ([]byte, error) {
			var spec ep.ServiceSpec
			if err := ep.Unmarshal(old.Data, &spec); err != nil || spec.Removed {
				return nil, err
			}
			spec.Removed = true
			return ep.Marshal(spec)
		})
		return err
	})
}
