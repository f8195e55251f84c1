package plane

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

func (s *Server) openRegistrar(ctx context.Context) error {
	records, err := s.keep(ctx, servicehandle.Duty{Profile: "mapping-reader"})
	if err != nil {
		return err
	}
	artifacts, err := s.keep(ctx, servicehandle.Duty{Profile: "contract-publisher"})
	if err != nil {
		return err
	}
	name := ep.Space(s.space.Name)
	s.registrar = &registration.Registrar{Space: name, Plane: s.plane, By: self.Dot(), Now: s.config.Env.Now,
		Registry: duty.NewRegistry(name, records, artifacts), OfEndpoint: durables{s, record.Endpoint}, OfInstance: durables{s, record.Instance},
		TraitKey: func(generation int) (nkeys.KeyPair, error) { return s.keys.traitKey(generation) }, // the keys are loaded later
		Connect:  s.connect,
		Drain:    s.drainer.Policy,
	}
	return nil
}

// durables creates and removes the durable consumers of a lifecycle, under the contract that is in force at each call.
type durables struct {
	server    *Server
	lifecycle string
}

func (d durables) holders() provision.Holders { return d.server.issuing().Holders(d.lifecycle) }

func (d durables) Check(params cotal.Params) error { return d.holders().Check(params) }

func (d durables) Provision(ctx context.Context, params cotal.Params) error {
	return d.holders().Provision(ctx, params)
}

func (d durables) Remove(ctx context.Context, params cotal.Params) error {
	return d.holders().Remove(ctx, params)
}

// ownerToken returns name if it is an owner token. Otherwise it treats name as an agent that is its own owner, and returns that owner token.
func ownerToken(name string) string {
	if name == "" || wire.ValidOpenOwner(name) {
		return name
	}
	return wire.DeriveOwner("", name)
}

// lockOf returns the lock that keeps "endpoint add" and the manager's takeovers apart. The manager takes over a newly registered instance,
// which would otherwise end the epoch for which "endpoint add" is about to issue a credential. Given a lifecycle UID, it returns
// the lock that keeps fetches, changes of grants and revocations of that lifecycle apart.
func (s *Server) lockOf(endpoint string) *sync.RWMutex {
	lock, _ := s.adding.LoadOrStore(endpoint, new(sync.RWMutex))
	return lock.(*sync.RWMutex)
}

func (s *Server) addEndpoint(ctx context.Context, in api.Registration) (out api.Registered, err error) {
	endpoint := in.Definition.Endpoint
	note(ctx, "endpoint", ep.Cut(endpoint, 80))
	if in.Params, err = s.withCalls(ctx, in.Params, in.Calls); err != nil {
		return out, err
	}
	lock := s.lockOf(endpoint)
	lock.Lock()
	defer lock.Unlock()
	result, err := s.registrar.Register(ctx, registration.Request{Definition: in.Definition, Instance: in.Instance, Owner: ownerToken(in.Owner),
		NewOwner: wire.DeriveOwner("", registration.Domain(endpoint)), Revise: in.Revise,
		Grants: func(who wire.Principal, c *ep.Contract, kept cotal.Params, named bool) (cotal.Params, error) {
			return s.instanceGrants(ctx, in, who, c, kept, named)
		}})
	if err != nil {
		return out, err
	}
	h, status, err := s.findInstance(ctx, api.InstanceName{Endpoint: endpoint, Instance: result.ID})
	if err != nil {
		return out, err
	}
	out.Name, out.Others = result.Name, slices.DeleteFunc(slices.Clone(result.Registered), func(name string) bool { return name == result.Name })
	out.Outcome, err = s.issueInstance(ctx, api.Operation{Creds: in.Creds, Secret: in.Secret, TTL: in.TTL}, h, status, slices.Contains(result.Registered, result.Name))
	return out, err
}

// instanceGrants returns the grants of an instance's agent: the requested ones, plus a capability to call each guard. The agent always
// reads through the read service.
func (s *Server) instanceGrants(ctx context.Context, in api.Registration, who wire.Principal, c *ep.Contract, kept cotal.Params,
	named bool) (cotal.Params, error) {
	const hint = "grants last as long as the instance: remove it with cotalctl endpoint remove, and add it again"
	grants := paramsOf(in.Params)
	grants["reads"], grants[endpointKey] = "mediated", in.Definition.Endpoint
	if in.Runs && kept != nil && named && kept[runsKey] != true {
		return nil, api.Errorf(api.Conflict, hint, "instance %s was added without --runs", who.Actor)
	} else if in.Runs || kept[runsKey] == true {
		grants[runsKey] = true
	}
	for _, guard := range registration.Guards(c) {
		capability := registration.GuardCapability(guard)
		if kept != nil && !strings.Contains(fingerprint(kept), fingerprint(capability)) {
			return nil, api.Errorf(api.Conflict, hint, "instance %s may not call the guard %s", who.Actor, guard)
		}
		grants = withCapability(grants, capability)
	}
	if err := s.checkFit(kept == nil); err != nil {
		return nil, err
	}
	if kept != nil {
		if named && len(in.Params) > 0 && fingerprint(grants) != fingerprint(kept) {
			return nil, api.Errorf(api.Conflict, hint, "instance %s has other grants: %s", who.Actor, fingerprint(paramsOf(kept)))
		}
		grants = kept
	}
	serve := registration.ServeParams(in.Definition.Endpoint, c, who, ep.Incarnation{Instance: who.Actor, Epoch: 1})
	if _, err := s.issuing().Sign(ctx, servicehandle.Duty{Profile: serveProfile, Values: serve, TTL: in.TTL, KeyParam: "credential"}); err != nil {
		return nil, badRequest(err)
	}
	agent := agentDuty(wire.Holder{Principal: who, LifecycleUID: newID()}, grants, 0)
	if err := s.issuing().Holders(record.Principal).Check(agent.Values); err != nil {
		return nil, badRequest(err)
	}
	return grants, s.rehearse(ctx, api.Operation{TTL: in.TTL}, who, grants)
}

func withCapability(params, capability cotal.Params) cotal.Params {
	all, _ := params["capabilities"].([]any)
	more := cotal.Params{}
	maps.Copy(more, params)
	more["capabilities"] = append(slices.Clone(all), capability)
	return more
}

// withCalls adds a capability for each call. It refuses params that would make the mode handle a standing grant (§13.2).
func (s *Server) withCalls(ctx context.Context, params cotal.Params, calls []api.Call) (cotal.Params, error) {
	for _, capability := range capabilitiesOf(params) {
		for _, command := range capability.Commands {
			if slices.ContainsFunc(command.Targets, func(target grantedTarget) bool { _, ok := target[ep.Handle]; return ok }) {
				return nil, api.Errorf(api.BadRequest, "issue a handle with cotalctl handle sign",
					"%.64q cannot be granted in the mode handle, which only redeeming a handle gives", command.Name)
			}
		}
	}
	for _, call := range calls {
		head, names, err := s.selectInstances(ctx, api.InstanceName{Endpoint: call.Endpoint, Instance: call.Instance})
		if err != nil {
			return nil, err
		} else if call.Instance != "" {
			call.Instance = head.Instances[names[0]]
		}
		c, err := s.registrar.Contract(ctx, head.ClusterDigests)
		if err != nil {
			return nil, err
		}
		capability, err := registration.Capability(c, call)
		if err != nil {
			return nil, err
		}
		params = withCapability(params, capability)
	}
	return params, nil
}

func (s *Server) removeEndpoint(ctx context.Context, in api.InstanceName) ([]string, error) {
	note(ctx, "endpoint", ep.Cut(in.Endpoint, 80))
	if wire.ValidEndpoint(in.Endpoint) && registration.Reserved(in.Endpoint) {
		return nil, errReserved(in.Endpoint)
	}
	head, names, err := s.selectInstances(ctx, in)
	if undecided(err) { // Remove reports any other error
		return nil, err
	}
	var unrevoked error
	for _, name := range names {
		h, before, err := s.find(ctx, api.Operation{Who: api.Who{Name: head.Owner + "." + head.Instances[name]}})
		if undecided(err) {
			return nil, err
		}
		if err != nil { // an unfinished registration may have no principal
			continue
		}
		unrevoked = errors.Join(unrevoked, s.revokeForgotten(ctx, h))
		defer s.rememberEnd(ctx, h, before, "")
	}
	removed, err := s.registrar.Remove(ctx, in.Endpoint, in.Instance)
	return removed, cmp.Or(err, unrevoked)
}

func errReserved(endpoint string) error {
	return api.Errorf(api.PermissionDenied, "", "%s belongs to the services, which run as %s", endpoint, registration.Services.Dot())
}

func (s *Server) transferDomain(ctx context.Context, in api.Transfer) (out api.TransferredDomain, err error) {
	if out.Owner = ownerToken(in.Owner); out.Owner == "" {
		return out, api.Errorf(api.BadRequest, "", "the owner is missing")
	}
	note(ctx, "domain", ep.Cut(in.Domain, 80), "owner", out.Owner)
	out.Changed, err = s.registrar.Transfer(ctx, in.Domain, out.Owner)
	return out, err
}

func (s *Server) showEndpoints(ctx context.Context, in api.InstanceName) (_ []api.Endpoint, err error) {
	heads := make([]ep.Govern, 1)
	if in.Endpoint == "" {
		heads, err = s.registrar.Heads(ctx)
	} else if heads[0], err = s.registrar.Head(ctx, in.Endpoint); err == nil && heads[0].Slot == nil {
		_, err = registration.Select(heads[0], in.Endpoint, "")
	}
	list := []api.Endpoint{}
	for _, head := range heads {
		if err == nil && (len(head.ClusterDigests) > 0 || head.Slot != nil) {
			var e api.Endpoint
			e, err = s.describeEndpoint(ctx, head)
			list = append(list, e)
		}
	}
	return list, err
}

func (s *Server) describeEndpoint(ctx context.Context, head ep.Govern) (api.Endpoint, error) {
	e := api.Endpoint{Endpoint: head.Endpoint, Owner: head.Owner, Digests: append([]string{}, head.ClusterDigests...), Pending: head.Slot != nil,
		Commands: []*ep.Command{}, Instances: []api.Instance{}}
	c, err := s.registrar.Contract(ctx, head.ClusterDigests)
	if err != nil {
		return e, err
	}
	for _, cluster := range c.Clusters {
		e.Commands = append(e.Commands, cluster.Commands...)
	}
	records := s.registrar.Registry.Records
	if head.EnforcedPolicyKey != "" {
		if _, err := duty.Read(ctx, records, head.EnforcedPolicyKey, &e.Policy); err != nil {
			return e, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(head.Instances)) {
		id := head.Instances[name]
		gate, err := s.plane.ShowInstance(ctx, cotal.Instance{Endpoint: head.Endpoint, ID: id})
		if err != nil {
			return e, err
		}
		var status ep.ServiceStatus
		if _, err := duty.Read(ctx, records, ep.ServiceKey(head.Endpoint, id, "status"), &status); err != nil {
			return e, err
		} else if status.Epoch != gate.Epoch && status.State != ep.Escalated {
			status.State = ""
		}
		e.Instances = append(e.Instances, api.Instance{Name: name, ID: id, Principal: gate.Principal, Epoch: gate.Epoch,
			Pending: gate.Gate.OpKind, State: status.State})
	}
	return e, nil
}
