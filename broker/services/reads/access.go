package reads

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/broker/services/duty"
	"github.com/cotalctl/cotalctl/cotal/store"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// endpointKinds are the kinds of record whose second token is an endpoint, and that its instances may read. The kinds that carry authority
// (oblig, govern, policy, uid, frontier, lifecycle) are deliberately in no list of this file.
var endpointKinds = []string{"svc", "contracts", "goal", "goalidx", "goaleff", "epname", "epmig", "cp", "lease", "run", "answer",
	"notice", "migration"}

func coveredBy(name string, patterns ...string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return ep.Covers(pattern, name) })
}

func (s *service) mayReadRecord(ctx context.Context, c *call) (bool, error) {
	// Every caller may read these: signer records hold only public keys, and verifying a handle needs its status.
	if coveredBy(c.Name, "signer.>", "handle.*.*.status", "goal.*."+c.who.Tokens()+".>", "goaleff.*."+c.who.Tokens()+".>") ||
		coveredBy(c.Name, subtrees(c.acl)...) {
		return true, nil
	}
	tokens := strings.Split(c.Name, ".")
	kind, endpoint := tokens[0], ep.Name(tokens[1])
	if kind == "handle" { // an instance may read a handle, to compare a presented one with the registered one
		served, err := s.instances.served(ctx, c.who)
		return len(served) > 0, err
	} else if !slices.Contains(endpointKinds, kind) {
		return false, nil
	}
	registry := kind == "svc" || kind == "contracts"
	if registry && slices.ContainsFunc(c.acl.Capabilities, func(granted ep.Capability) bool { return granted.Endpoint == endpoint }) {
		return true, nil
	}
	served, err := s.instances.served(ctx, c.who)
	if err != nil || slices.Contains(served, endpoint) || registry && len(served) == 0 { // every agent may describe every endpoint
		return err == nil, err
	}
	if kind == "cp" && len(tokens) == 4 {
		return s.ownsCheckpoint(ctx, c.who, tokens[1], tokens[2])
	}
	return false, nil
}

// subtrees returns the record patterns that the ACL entry grants. Provisioning has already limited them to the readable kinds.
func subtrees(acl *ep.ACL) (patterns []string) {
	for _, granted := range acl.Capabilities {
		patterns = append(patterns, granted.Reads...)
	}
	for _, reader := range acl.ReadersOf("record") {
		patterns = append(patterns, reader.Subtree)
	}
	return slices.DeleteFunc(patterns, func(pattern string) bool {
		return !coveredBy(pattern, "svc.>", "contracts.>", "goal.>", "cp.>")
	})
}

func (s *service) mayReadFact(ctx context.Context, c *call) (bool, error) {
	own := c.who.Tokens() + ".>"
	if coveredBy(c.Name, "*.dec."+own, "*.goal."+own, "*.eff."+own, "*.wrk.*."+own, "*.receipt."+own) {
		return true, nil
	}
	tokens := strings.Split(c.Name, ".")
	if served, err := s.instances.served(ctx, c.who); err != nil || slices.Contains(served, ep.Name(tokens[0])) {
		return err == nil, err
	}
	if tokens[1] == "cp" && len(tokens) >= 3 {
		return s.ownsCheckpoint(ctx, c.who, tokens[0], tokens[2])
	}
	return false, nil
}

// ownsCheckpoint reports whether who is the checkpoint's holder, or the caller of its goal.
func (s *service) ownsCheckpoint(ctx context.Context, who ep.Caller, endpoint, token string) (bool, error) {
	if strings.ContainsAny(endpoint+token, "*>") {
		return false, nil
	}
	var spec struct {
		Caller ep.Caller `json:"caller"`
		Holder ep.Caller `json:"holder"`
	}
	_, err := duty.Read(ctx, s.Registry.Records, ep.Join("cp", endpoint, token, "spec"), &spec)
	return err == nil && (spec.Caller == who || spec.Holder == who), err
}

// grants returns the caller's own ACL entry. If an instance names another lifecycle, as owner.actor.uid, it returns the commands that this
// lifecycle may call on the instance's endpoints.
func (s *service) grants(ctx context.Context, c *call) error {
	if c.Name == "" {
		return c.page.addValue(c.who.Dash(), 1, c.acl)
	}
	cut := max(strings.LastIndexByte(c.Name, '.'), 0)
	other := ep.Caller{ID: c.Name[:cut], UID: c.Name[cut+1:]}
	if !other.Valid() {
		return ep.Refuse(ep.BadRequest, "%.200q is not a lifecycle in the form owner.actor.uid", c.Name)
	}
	served, err := s.instances.served(ctx, c.who)
	if err != nil {
		return err
	} else if len(served) == 0 {
		return denied(c)
	}
	acl, err := duty.ACL(ctx, s.acls, other)
	if acl == nil {
		return err
	}
	granted := ep.Granted{Any: acl.Capabilities == nil, Unlisted: acl.Capabilities == nil}
	for _, capability := range acl.Capabilities {
		if slices.Contains(served, capability.Endpoint) {
			granted.Any = granted.Any || capability.Whole
			for _, command := range capability.Commands {
				granted.Commands = append(granted.Commands, command.Name)
			}
		}
	}
	slices.Sort(granted.Commands)
	granted.Commands = slices.Compact(granted.Commands)
	return c.page.addValue(other.Dash(), 1, granted)
}

// instances finds the registrations of a principal. It caches only their keys, and reads each record again on every call.
type instances struct {
	records store.Store
	mu      sync.Mutex
	seen    uint64
	keys    map[string][]string // keys of svc records, by principal
}

// served returns the endpoints that the caller is an instance of.
func (all *instances) served(ctx context.Context, who ep.Caller) (endpoints []string, err error) {
	keys, err := all.find(ctx, who.ID)
	for _, key := range keys {
		tokens := strings.Split(key, ".")
		spec, m, err := duty.Instance(ctx, all.records, ep.Name(tokens[1]), tokens[2])
		if err == nil && spec.Principal == who.ID && m.UID == who.UID {
			endpoints = append(endpoints, ep.Name(tokens[1]))
		} else if ep.CodeOf(err) == ep.Internal && !errors.Is(err, store.ErrMarker) {
			return nil, err
		}
	}
	return endpoints, err
}

func (all *instances) find(ctx context.Context, principal string) ([]string, error) {
	all.mu.Lock()
	seen := all.seen
	all.mu.Unlock()
	for e, err := range all.records.List(ctx, "svc.*.*.spec", seen) {
		if e.Seq == 0 {
			return nil, err
		}
		all.note(e)
	}
	all.mu.Lock()
	defer all.mu.Unlock()
	return slices.Clone(all.keys[principal]), nil
}

func (all *instances) note(e store.Entry) {
	all.mu.Lock()
	defer all.mu.Unlock()
	var spec ep.ServiceSpec
	if all.seen = max(all.seen, e.Seq); ep.Unmarshal(e.Data, &spec) == nil && !slices.Contains(all.keys[spec.Principal], e.Key) {
		all.keys[spec.Principal] = append(all.keys[spec.Principal], e.Key)
	}
}

func denied(c *call) error {
	return ep.Refuse(ep.PermissionDenied, "%s may not read %s %.200s", c.who.ID, c.Of, c.Name)
}
