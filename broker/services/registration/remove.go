package registration

import (
	"context"
	"errors"
	"fmt"
	"maps"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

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

// remove retires one instance. It deletes the name from the governance record last, so that a later call still finds an interrupted removal and
// finishes it.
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
