package registration

import (
	"context"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// parallel limits how many instances are revoked and evicted at once. Each takes seconds, mostly waiting.
const parallel = 32

// intent has everything needed to finish a registration. It is stored in the slot of the endpoint's governance record.
type intent struct {
	Op            string            `json:"opId"`
	Spec          ep.ServiceSpec    `json:"spec"` // the spec without its name and principal
	Policy        *ep.Policy        `json:"policy,omitzero"`
	NameAuthority uint64            `json:"nameAuthorityRevision"`
	Instances     map[string]string `json:"instances"` // the instances being registered: ids by name
	Name          string            `json:"name"`      // Name and ID are those of the requested instance
	ID            string            `json:"instanceId"`
	Grants        cotal.Params      `json:"grants,omitzero"` // the grants of the instance's agent, if the agent is new
}

func (in intent) principal(id string) wire.Principal {
	return principalOf(in.Spec.Endpoint, in.Spec.Owner, id)
}

func (in intent) specOf(name, id string) ep.ServiceSpec {
	in.Spec.Name, in.Spec.Principal = name, in.principal(id).Dot()
	return in.Spec
}

func (in intent) holds(head ep.Govern) bool {
	var slot intent
	return ep.Unmarshal(head.Slot, &slot) == nil && slot.Op == in.Op
}

func errSlotLost(endpoint string) error {
	return refuse(ep.Conflict, "run it again", "another registration has changed %s", ep.GovernKey(endpoint))
}

// attempt is one run through an intent. Each step skips the work that an earlier attempt has done.
type attempt struct {
	*Registrar
	intent
	contract *ep.Contract
}

func (r *Registrar) carryOut(ctx context.Context, in intent) error {
	contract, err := r.Contract(ctx, in.Spec.ClusterDigests)
	if err != nil {
		return err
	}
	a := attempt{r, in, contract}
	for _, step := range []func(context.Context) error{a.activate, a.each(a.freeze), a.stagePolicy, a.each(a.writeSpec), a.promote,
		a.each(a.reopen), a.clearSlot} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

func (a attempt) each(step func(context.Context, cotal.Op, cotal.Instance) error) func(context.Context) error {
	return func(ctx context.Context) error {
		var group errgroup.Group
		group.SetLimit(parallel)
		for _, id := range a.Instances {
			group.Go(func() error {
				return step(ctx, cotal.Op{ID: a.Op + "-" + id, By: a.By}, cotal.Instance{Endpoint: a.Spec.Endpoint, ID: id})
			})
		}
		return group.Wait()
	}
}

// edit changes the endpoint's governance record, but only while its slot holds this registration.
func (a attempt) edit(ctx context.Context, change func(*ep.Govern)) error {
	return a.editHead(ctx, a.Spec.Endpoint, func(head *ep.Govern) error {
		if !a.holds(*head) {
			return errSlotLost(a.Spec.Endpoint)
		}
		change(head)
		return nil
	})
}

func (a attempt) activate(ctx context.Context) error {
	if a.Grants == nil {
		return nil
	}
	_, err := a.Plane.Activate(ctx, cotal.Op{ID: a.Op, By: a.By}, a.principal(a.ID), a.Grants)
	return unless(cotal.AlreadyExists, err)
}

func (a attempt) freeze(ctx context.Context, op cotal.Op, i cotal.Instance) error {
	if err := a.closeAnchors(ctx, i); err != nil {
		return err
	}
	return unless(cotal.AlreadyExists, a.Plane.BeginRegistration(ctx, op, i, a.principal(i.ID)))
}

// unless returns nil if the code of err equals the argument done. Otherwise it returns err.
func unless(done cotal.Code, err error) error {
	if err != nil && cotal.CodeOf(err) == done {
		return nil
	}
	return err
}

func policyRecord(endpoint string, policy ep.Policy) (key string, value []byte) {
	value, _ = ep.MarshalCanonical(policy) // cannot fail: numbers and a validated mode
	return ep.PolicyKey(endpoint, value), value
}

// stagePolicy stores a new policy and names it as pending, which pauses admission until the policy takes effect (§13.6).
func (a attempt) stagePolicy(ctx context.Context) error {
	if a.Policy == nil {
		return nil
	}
	key, value := policyRecord(a.Spec.Endpoint, *a.Policy)
	head, err := a.Head(ctx, a.Spec.Endpoint)
	if err != nil || head.EnforcedPolicyKey == key {
		return err
	}
	var stored store.Entry
	err = a.write(ctx, a.Spec.Endpoint, noInstance, func(records store.Store) (err error) {
		stored, err = records.Create(ctx, key, value)
		return err
	})
	if err != nil {
		return err
	} else if !slices.Equal(stored.Data, value) {
		return refuse(ep.FailedPrecondition, "", "%s is damaged: its value does not match its digest", key)
	}
	err = a.edit(ctx, func(head *ep.Govern) { head.PendingPolicyKey, head.PendingPolicyRevision = key, stored.Seq })
	if err != nil || head.EnforcedPolicyKey == "" {
		return err
	}
	return a.Drain(ctx, a.Spec.Endpoint)
}

// writeSpec writes the instance's spec once per registration, even if it is unchanged: the gate must reopen at a new revision.
func (a attempt) writeSpec(ctx context.Context, op cotal.Op, i cotal.Instance) error {
	status, err := a.Plane.ShowInstance(ctx, i)
	if err != nil || status.Gate.OpID != op.ID {
		return err
	}
	if a.contract.Journaled() {
		params := ServeParams(i.Endpoint, a.contract, a.principal(i.ID), ep.Incarnation{Instance: i.ID, Epoch: status.Epoch})
		if err := a.OfEndpoint.Provision(ctx, params); err != nil {
			return err
		}
	}
	name, _ := lookup(ep.Govern{Instances: a.Instances}, i.ID)
	value, err := ep.Marshal(a.specOf(name, i.ID))
	if err != nil {
		return err
	}
	return a.write(ctx, i.Endpoint, i.ID, func(records store.Store) error {
		_, err := records.Edit(ctx, ep.ServiceKey(i.Endpoint, i.ID, "spec"), func(old store.Entry) ([]byte, error) {
			if old.Seq > status.Registration {
				return nil, nil
			}
			return value, nil
		})
		return err
	})
}

func (a attempt) promote(ctx context.Context) error {
	return a.edit(ctx, func(head *ep.Govern) {
		if head.PendingPolicyKey != "" {
			head.EnforcedPolicyKey, head.EnforcedPolicyRevision = head.PendingPolicyKey, head.PendingPolicyRevision
			head.PendingPolicyKey, head.PendingPolicyRevision = "", 0
		}
		head.ClusterDigests, head.Private = a.Spec.ClusterDigests, a.Spec.Private
		bindTraits(head, a.contract)
		if head.Instances == nil {
			head.Instances = map[string]string{}
		}
		maps.Copy(head.Instances, a.Instances)
	})
}

func (a attempt) reopen(ctx context.Context, op cotal.Op, i cotal.Instance) error {
	status, err := a.Plane.ShowInstance(ctx, i)
	if err != nil || status.Gate.OpID != op.ID {
		return err
	}
	spec, err := a.Registry.Records.Get(ctx, ep.ServiceKey(i.Endpoint, i.ID, "spec"))
	if err != nil {
		return err
	}
	return a.Plane.FinishRegistration(ctx, op, cotal.Revisions{Registration: spec.Seq, NameAuthority: a.NameAuthority})
}

func (a attempt) clearSlot(ctx context.Context) error {
	return a.editHead(ctx, a.Spec.Endpoint, func(head *ep.Govern) error {
		if a.holds(*head) {
			head.Slot = nil
		}
		return nil
	})
}
