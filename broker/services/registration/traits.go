package registration

import (
	"context"
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	traitOwner     = "ai.cotal"
	traitKeyLife   = 100 * 365 * 24 * time.Hour
	maxGenerations = 256
)

// traitAuthority returns the first trait key that the operator has neither revoked nor let expire. It registers the key as an anchor if
// necessary.
func (r *Registrar) traitAuthority(ctx context.Context) (ep.Signer, error) {
	for generation := range maxGenerations {
		key, err := r.TraitKey(generation)
		if err != nil {
			return ep.Signer{}, err
		}
		id, _ := key.PublicKey() // cannot fail: the key has a seed
		signer, now := ep.Signer{Space: r.Space, KeyID: id, Key: key}, r.Now()
		switch a, err := r.Registry.Trust(ctx, now).Anchor(id); {
		case err != nil:
			return signer, err
		case a == nil: // the anchor's fields are constant, so repeated or concurrent adds are harmless
			from := time.Date(2020, 1, 1, 0, 0, 0, 0, time.UTC)
			return signer, r.storeAnchor(ctx, map[string]any{"keyId": id, "publicKey": id, "owner": traitOwner, "roles": []string{wire.RoleTraits},
				"scope": map[string][]string{wire.RoleTraits: {">"}}, "validFrom": from.UnixMilli(), "validTo": from.Add(traitKeyLife).UnixMilli()})
		case !a.Revoked && now.UnixMilli() < a.ValidTo:
			return signer, nil
		}
	}
	return ep.Signer{}, refuse(ep.ResourceExhausted, "", "the keys of the trait authority are all revoked")
}

// attach signs the governed traits of the contract. Unchanged traits keep their signing time, so that the instances' specs stay the same.
func (r *Registrar) attach(ctx context.Context, p *proposal) error {
	if err := checkTraits(p.head.Traits, p.contract, p.request.Revise); err != nil {
		return err
	} else if !slices.ContainsFunc(p.contract.Names(), func(name string) bool { return p.contract.Commands[name].Governance() != ep.Governance{} }) {
		return nil
	}
	signer, err := r.traitAuthority(ctx)
	if err != nil {
		return err
	}
	stored, at, err := r.attached(ctx, p.head)
	if err != nil {
		return err
	} else if p.artifacts == nil {
		p.artifacts = ep.Artifacts{}
	}
	if p.Spec.Attachments, err = signer.Attach(p.artifacts, p.Spec.Endpoint, p.contract, at); err == nil && !reflect.DeepEqual(p.Spec.Attachments, stored) {
		p.Spec.Attachments, err = signer.Attach(p.artifacts, p.Spec.Endpoint, p.contract, r.Now())
	}
	return err
}

// attached returns the signed traits that are stored for one of the endpoint's instances, and when they were signed.
func (r *Registrar) attached(ctx context.Context, head ep.Govern) (_ []json.RawMessage, at time.Time, err error) {
	var spec ep.ServiceSpec
	var first ep.Attachment
	if ids := slices.Sorted(maps.Values(head.Instances)); len(ids) > 0 {
		_, err = duty.Read(ctx, r.Registry.Records, ep.ServiceKey(head.Endpoint, ids[0], "spec"), &spec)
	}
	if len(spec.Attachments) > 0 {
		_ = ep.Unmarshal(spec.Attachments[0], &first) // a damaged attachment is simply signed again
	}
	return spec.Attachments, time.UnixMilli(first.TS), err
}

// checkTraits refuses a contract that strips or changes a governed trait, unless the operator names the command (§13.7).
func checkTraits(inForce map[string]ep.Governance, c *ep.Contract, revise []string) error {
	for _, name := range revise {
		if c.Commands[name] == nil {
			return refuse(ep.NotFound, "", "the contract has no command %.40q whose traits could be revised", name)
		}
	}
	for _, name := range c.Names() {
		if old := inForce[name]; !c.Commands[name].Governance().Keeps(old) && !slices.Contains(revise, name) {
			was, _ := ep.Marshal(old) // cannot fail: a name and a bool
			return refuse(ep.PermissionDenied, "keep the guard and the price, or change them with --revise-traits "+name,
				"%s is governed by %s, but this contract removes or changes that", name, was)
		}
	}
	return nil
}

// bindTraits records the governed traits of a contract in the governance record. Entries of removed commands are kept, so that removing a
// command and adding it again cannot strip its traits.
func bindTraits(head *ep.Govern, c *ep.Contract) {
	bindings, traits := map[string][]string{}, map[string]ep.Governance{}
	maps.Copy(bindings, head.Bindings)
	maps.Copy(traits, head.Traits)
	for name, command := range c.Commands {
		g := command.Governance()
		if delete(traits, name); g != (ep.Governance{}) {
			traits[name] = g
			bindings[name] = slices.Compact(slices.Sorted(slices.Values(slices.AppendSeq(bindings[name], maps.Keys(g.Values())))))
		}
	}
	head.Bindings, head.Traits = bindings, traits
}
