package registration

import (
	"cmp"
	"context"
	"crypto/rand"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	// FirstInstance is the default name of an instance.
	FirstInstance = "main"

	defaultCapacity = 1024
	maxInstances    = 1024
)

// Request asks for one instance of an endpoint.
type Request struct {
	ep.Definition        // if it has no commands, the registered contract is kept
	Instance      string // the instance's name or id
	Owner         string // defaults to the domain's owner, or to NewOwner if the domain has none
	NewOwner      string
	// Grants returns the grants of the instance's agent. kept are its current grants, or nil if it is new. An error rejects the request.
	// Grants is also called, with named false, for the other instances that a changed contract affects. It is not called for the services.
	Grants func(who wire.Principal, c *ep.Contract, kept cotal.Params, named bool) (cotal.Params, error)
	ID     string // set only for an instance of the services: the UID of their lifecycle

	Revise []string // the commands whose governed traits may be stripped or changed
}

// Result says what a registration has done.
type Result struct {
	Name, ID   string   // the requested instance
	Registered []string // the names of the instances that are new or have lost their credentials, sorted
}

// proposal is a registration before its first write.
type proposal struct {
	intent
	request   Request
	head      ep.Govern
	contract  *ep.Contract
	artifacts ep.Artifacts
}

// Register updates the registry to match the request, and writes nothing if it already does. A changed contract registers all instances of
// the endpoint again, which revokes their credentials.
func (r *Registrar) Register(ctx context.Context, req Request) (Result, error) {
	if Reserved(req.Endpoint) && req.ID == "" {
		return Result{}, refuse(ep.PermissionDenied, "use a name below a domain of yours, such as com.acme.dice",
			"%.80q: names of one label are reserved for the services", req.Endpoint)
	}
	unlock, err := r.lock(ctx, req.Endpoint, exclusive)
	if err != nil {
		return Result{}, err
	}
	defer unlock()
	p := &proposal{request: req}
	for _, step := range []func(context.Context, *proposal) error{r.readHead, r.chooseContract, r.attach, r.chooseInstances, r.check} {
		if err := step(ctx, p); err != nil {
			return Result{}, err
		}
	}
	result := Result{p.Name, p.ID, slices.Sorted(maps.Keys(p.Instances))}
	if len(p.Instances) == 0 {
		return result, nil
	}
	if err := r.begin(ctx, p); err != nil {
		return Result{}, err
	}
	_, err = r.settledHead(ctx, req.Endpoint)
	return result, err
}

func (r *Registrar) readHead(ctx context.Context, p *proposal) (err error) {
	endpoint := p.request.Endpoint
	if p.head, err = r.settledHead(ctx, endpoint); err != nil {
		return err
	}
	for name, id := range p.head.Instances {
		if ended, err := r.ended(ctx, p.head, id); err != nil {
			return err
		} else if ended {
			if err := r.remove(ctx, p.head, name); err != nil {
				return err
			}
			delete(p.head.Instances, name)
		}
	}
	domain, err := r.Head(ctx, Domain(endpoint))
	p.Spec = ep.ServiceSpec{Endpoint: endpoint, Owner: cmp.Or(p.request.Owner, domain.Owner, p.request.NewOwner), Protocol: ep.Protocol{V: 2}}
	if err == nil && domain.Owner != "" && domain.Owner != p.Spec.Owner {
		return errForeignDomain(domain, p.Spec.Owner)
	}
	return err
}

func (r *Registrar) chooseContract(ctx context.Context, p *proposal) (err error) {
	def := p.request.Definition
	if len(def.Commands) == 0 {
		return r.keepContract(ctx, p)
	}
	if p.contract, p.artifacts, err = def.Build(); err != nil {
		return err
	}
	p.Spec.ClusterDigests, p.Spec.Private = p.contract.Digests, def.Private
	if def.Policy != (ep.Policy{}) || len(p.contract.Pools()) > 0 || p.head.EnforcedPolicyKey != "" {
		def.Policy.Capacity = cmp.Or(def.Policy.Capacity, defaultCapacity)
		p.setPolicy(def.Policy)
	}
	return checkPolicy(def.Policy, p.contract)
}

func (p *proposal) setPolicy(policy ep.Policy) {
	if p.Policy = &policy; policy.Mode == ep.OnDemand {
		p.Spec.Activation = &policy
	}
}

func (r *Registrar) keepContract(ctx context.Context, p *proposal) (err error) {
	if len(p.head.ClusterDigests) == 0 {
		return refuse(ep.NotFound, "give a definition with its commands to register it", "%s is not registered", p.Spec.Endpoint)
	}
	p.Spec.ClusterDigests, p.Spec.Private = p.head.ClusterDigests, p.head.Private
	if p.head.EnforcedPolicyKey != "" {
		var policy ep.Policy
		if _, err := duty.Read(ctx, r.Registry.Records, p.head.EnforcedPolicyKey, &policy); err != nil {
			return err
		} else if key, _ := policyRecord(p.Spec.Endpoint, policy); key != p.head.EnforcedPolicyKey {
			return refuse(ep.FailedPrecondition, "give the endpoint's file", "%s is missing or damaged", p.head.EnforcedPolicyKey)
		}
		p.setPolicy(policy)
	}
	p.contract, err = r.Contract(ctx, p.Spec.ClusterDigests)
	return err
}

func newID() string { return strings.ToLower(rand.Text()) }

// chooseInstances selects the instances whose stored spec differs from the proposed one. For a new policy it selects at least one, because
// a policy change needs a frozen gate.
func (r *Registrar) chooseInstances(ctx context.Context, p *proposal) error {
	p.Op, p.Instances = newID(), map[string]string{}
	if p.Name, p.ID = lookup(p.head, cmp.Or(p.request.Instance, FirstInstance)); p.ID == "" {
		if !wire.ValidCommand(p.Name) || ep.ValidUID(p.Name) {
			return refuse(ep.BadRequest, "", "instance %.80q must be an existing id, or a name of 1 to 25 characters from a-z 0-9 -", p.Name)
		} else if len(p.head.Instances) >= maxInstances {
			return refuse(ep.ResourceExhausted, "remove one", "%s already has %d instances, which is the limit", p.Spec.Endpoint, maxInstances)
		}
		p.ID = cmp.Or(p.request.ID, newID())
		p.Instances[p.Name] = p.ID
	}
	if p.Policy != nil {
		if key, _ := policyRecord(p.Spec.Endpoint, *p.Policy); key != p.head.EnforcedPolicyKey {
			p.Instances[p.Name] = p.ID
		}
	}
	for name, id := range p.head.Instances {
		var stored ep.ServiceSpec
		if _, err := duty.Read(ctx, r.Registry.Records, ep.ServiceKey(p.Spec.Endpoint, id, "spec"), &stored); err != nil {
			return err
		} else if !reflect.DeepEqual(stored, p.specOf(name, id)) {
			p.Instances[name] = id
		}
	}
	return nil
}

// lookup finds an instance by name or id, and returns both. The id is "" if there is no such instance.
func lookup(head ep.Govern, instance string) (name, id string) {
	for name, id := range head.Instances {
		if name == instance || id == instance {
			return name, id
		}
	}
	return instance, ""
}

// check makes every check that is possible in advance, because a registration cannot be rolled back once its intent is stored.
func (r *Registrar) check(ctx context.Context, p *proposal) error {
	if Reserved(p.Spec.Endpoint) { // the services have their own profiles, and built-in contracts
		return nil
	}
	who := p.principal(p.ID)
	if err := r.OfEndpoint.Check(ServeParams(p.Spec.Endpoint, p.contract, who, ep.Incarnation{Instance: p.ID, Epoch: 1})); err != nil {
		return refuse(ep.ContractInvalid, "split it into several endpoints", "no credential can serve %s: %v", p.Spec.Endpoint, err)
	}
	if len(p.head.Instances) > 0 && !slices.Equal(p.head.ClusterDigests, p.Spec.ClusterDigests) {
		if err := r.checkCompatible(ctx, p); err != nil {
			return err
		}
	}
	return r.checkGrants(ctx, p)
}

func (r *Registrar) checkGrants(ctx context.Context, p *proposal) (err error) {
	for name, id := range p.head.Instances {
		if name != p.Name && p.Instances[name] == "" {
			continue
		}
		status, err := r.Plane.Show(ctx, p.principal(id))
		if err == nil {
			_, err = p.request.Grants(p.principal(id), p.contract, status.Grants, name == p.Name)
		}
		if err != nil {
			return err
		}
	}
	if p.head.Instances[p.Name] == "" {
		p.Grants, err = p.request.Grants(p.principal(p.ID), p.contract, nil, true)
	}
	return err
}

// begin publishes the contract's artifacts, which a resumed registration needs, and then stores the intent in the governance record.
func (r *Registrar) begin(ctx context.Context, p *proposal) (err error) {
	if err := r.publish(ctx, p.artifacts); err != nil {
		return err
	}
	if p.NameAuthority, err = r.claimDomain(ctx, Domain(p.Spec.Endpoint), p.Spec.Owner); err != nil {
		return err
	}
	slot, err := ep.Marshal(p.intent)
	if err != nil {
		return err
	}
	return r.editHead(ctx, p.Spec.Endpoint, func(head *ep.Govern) error {
		if !p.holds(*head) && (head.Slot != nil || !slices.Equal(head.ClusterDigests, p.head.ClusterDigests)) {
			return errSlotLost(p.Spec.Endpoint)
		}
		head.Owner, head.Slot = p.Spec.Owner, slot
		return nil
	})
}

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

// maxPolicyNumber is ten years in milliseconds, which keeps sums of times from overflowing.
const maxPolicyNumber uint64 = 10 * 365 * 24 * 3600 * 1000

func checkPolicy(p ep.Policy, c *ep.Contract) error {
	if p.Mode != "" && p.Mode != ep.OnDemand {
		return refuse(ep.ContractInvalid, "", "the policy's mode must be %s or absent, not %.40q", ep.OnDemand, p.Mode)
	} else if max(p.Capacity, p.WorkExpiryMs, p.MaxRestarts, p.RestartWindowMs) > maxPolicyNumber {
		return refuse(ep.ContractInvalid, "", "a number of the policy is above %d", maxPolicyNumber)
	}
	for _, name := range c.Names() {
		if command := c.Commands[name]; p.Mode == ep.OnDemand && command.Cluster != "" && command.Class != wire.ClassJournal {
			return refuse(ep.ContractInvalid, "give it a pool", "a virtual endpoint may have only journal commands, but %s is ephemeral", name)
		}
	}
	return nil
}
