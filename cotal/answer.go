package cotal

import (
	"context"
	"slices"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Check decides whether the caller may act on the target. It must read durable state on every call, and return nil only if that state
// allows the request.
type Check func(ctx context.Context, r *Request) error

// Authorize sets the check for the mode child or ledger. A grant in those modes only lets a caller send the request (§13.2), so without a
// check every such call is refused. Call it before [Service.Run].
func (s *Service) Authorize(mode ep.Mode, check Check) { s.checks[mode] = check }

// answer checks the authorization mode of a call and executes the call.
func (s *Service) answer(ctx context.Context, in *rail.Request) (any, error) {
	a := in.Address
	if in.Command.Name == ep.Describe {
		return s.describe(ctx, a.Caller)
	}
	r := &Request{Request: in.Request, Command: in.Command, Caller: a.Caller, Mode: a.Mode, Target: in.TargetOf(a),
		Key: a.Caller.Tokens() + "." + in.ID, service: s}
	if check := s.checks[a.Mode]; check != nil {
		if err := check(ctx, r); err != nil {
			return nil, ep.Refuse(ep.PermissionDenied, "%s may not act on that target: %v", a.Caller.ID, err)
		}
	} else if a.Mode == ep.Child || a.Mode == ep.Ledger {
		return nil, ep.Refuse(ep.PermissionDenied, "this instance has no check for the mode %s", a.Mode)
	}
	return s.execute(ctx, r)
}

// describe answers the command describe. A private endpoint lists only the commands that the ledger grants to the caller, and fails if
// those grants cannot be read (§13.7).
func (s *Service) describe(ctx context.Context, caller ep.Caller) (any, error) {
	d := ep.Descriptor{Endpoint: s.Endpoint, Owner: s.spec.Owner, ClusterDigests: s.spec.ClusterDigests, Protocol: s.spec.Protocol,
		Public: !s.spec.Private, Commands: s.Contract.Names()}
	if d.Public {
		return d, nil
	}
	var granted ep.Granted
	if seq, err := s.conn.readOne(ctx, ep.OfGrants, caller.Tokens(), &granted); err != nil {
		return nil, ep.Refuse(ep.Unavailable, "%s is private, and the caller's grants cannot be read: %v", s.Endpoint, err)
	} else if seq == 0 || granted.Unlisted {
		return nil, ep.Refuse(ep.Unavailable, "%s is private, and the space has no list of the caller's grants", s.Endpoint)
	}
	d.Commands = slices.DeleteFunc(d.Commands, func(name string) bool {
		return name != ep.Describe && !granted.Any && !slices.Contains(granted.Commands, name)
	})
	d.ClusterDigests = slices.DeleteFunc(slices.Clone(d.ClusterDigests), func(digest string) bool {
		return !slices.ContainsFunc(d.Commands, func(name string) bool { return s.Contract.Commands[name].Cluster == digest })
	})
	return d, nil
}
