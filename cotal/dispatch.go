package cotal

import (
	"context"
	"errors"
	"slices"

	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Check decides whether the caller may act on the target. It must read durable state on every call, and return nil only if that state
// allows the request.
type Check func(ctx context.Context, r *Request) error

// Authorize sets the check for the mode child or ledger. A grant in those modes only lets a caller send the request (§13.2), so without a
// check every such call is refused. The services verify the mode of a submission themselves. Call it before [Service.Run].
func (s *Service) Authorize(mode ep.Mode, check Check) { s.checks[mode] = check }

// AsRecorded is the [Check] that the services apply to submissions. In the mode child, the caller must have spawned the target through the
// manager. In the mode ledger, the caller's current grants must have that mode for the command and the target's owner.
func AsRecorded(ctx context.Context, r *Request) error {
	if !r.Mode.NeedsRelation() {
		return errors.New("only the modes child and ledger are recorded")
	}
	var answer ep.Related
	name, err := ep.Marshal(ep.Relation{Mode: r.Mode, Endpoint: r.service.Endpoint, Command: r.Command.Name, Caller: r.Caller, Target: r.Target.Caller()})
	if err == nil {
		_, err = r.service.conn.readOne(ctx, ep.OfRelation, string(name), &answer)
	}
	if err == nil && !answer.Holds {
		return errors.New(answer.Why)
	}
	return err
}

// serve returns the function that answers an ephemeral command. This package implements the reserved commands itself.
func (j *journal) serve(command string) rail.Handler {
	if command == ep.Describe {
		return j.describe
	}
	reserved := map[string]rail.Handler{ep.CancelGoal: j.cancel, ep.Resume: j.resume, ep.LeaseWork: j.lease, ep.CommitWork: j.commit}[command]
	if reserved == nil {
		return j.answer
	}
	return func(ctx context.Context, in *rail.Request) (any, error) {
		result, err := reserved(ctx, in)
		if failure, ok := err.(*Error); ok {
			failure.Received = false // so that the caller gets this outcome, not "unknown"
		}
		return result, err
	}
}

// answer checks the authorization mode of a call and executes the call.
func (s *Service) answer(ctx context.Context, in *rail.Request) (any, error) {
	s.activity.begin()
	defer s.activity.end()
	a := in.Address
	r := &Request{Request: in.Request, Command: in.Command, Caller: a.Caller, Mode: a.Mode, Target: in.TargetOf(a),
		Key: a.Caller.Tokens() + "." + in.ID, service: s}
	if check := s.checks[a.Mode]; check != nil {
		err := check(ctx, r)
		if transient(err) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled) {
			return nil, ep.Refuse(ep.Unavailable, "cannot tell whether %s may act on that target: %v", a.Caller.ID, err)
		} else if err != nil {
			return nil, ep.Refuse(ep.PermissionDenied, "%s may not act on that target: %v", a.Caller.ID, err)
		}
	} else if a.Mode.NeedsRelation() {
		return nil, ep.Refuse(ep.PermissionDenied, "this instance has no check for the mode %s", a.Mode)
	}
	return s.execute(ctx, r)
}

// execute is the only path to a handler, for calls and for accepted submissions. It runs every check that may refuse an effect.
func (s *Service) execute(ctx context.Context, r *Request) (any, error) {
	handle := s.handlers[r.Command.Name]
	if handle == nil {
		return nil, ep.Refuse(ep.Unimplemented, "this instance has no handler for %s", r.Command.Name)
	} else if err := s.checkTarget(ctx, r); err != nil {
		return nil, err
	}
	ctx = rail.WithCorrelation(ctx, r.Correlation)
	if refusal := s.admit(ctx, r); refusal != nil {
		return nil, refusal
	} else if !r.Command.Reauthorize {
		return handle(ctx, r)
	}
	ctx, r.narrow = context.WithCancelCause(ctx)
	defer r.narrow(nil)
	result, err := handle(ctx, r)
	if narrowed, ok := errors.AsType[*Error](context.Cause(ctx)); ok && narrowed.Code == ep.PermissionDenied {
		return nil, narrowed // a failed reauthorization overrides the handler's result
	}
	return result, err
}

func (s *Service) checkTarget(ctx context.Context, r *Request) error {
	if r.Target != nil {
		var mapping ep.Mapping
		revision, err := s.conn.readOne(ctx, ep.OfMapping, r.Target.Caller().ID, &mapping)
		if err != nil {
			return ep.Refuse(ep.Unavailable, "the target cannot be resolved: %v", err)
		}
		mapping.Revision = revision
		if refusal := mapping.Current(*r.Target); refusal != nil {
			return refusal
		}
	}
	return nil
}

// describe answers the command describe. A private endpoint lists only the commands that the ledger grants to the caller, and fails if
// those grants cannot be read (§13.7).
func (s *Service) describe(ctx context.Context, in *rail.Request) (any, error) {
	d := ep.Descriptor{Endpoint: s.Endpoint, Owner: s.spec.Owner, ClusterDigests: s.spec.ClusterDigests, Protocol: s.spec.Protocol,
		Public: !s.spec.Private, Commands: s.Contract.Names()}
	if d.Public {
		return d.Answer(s.Contract), nil
	}
	var granted ep.Granted
	if seq, err := s.conn.readOne(ctx, ep.OfGrants, in.Address.Caller.Tokens(), &granted); err != nil {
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
	return d.Answer(s.Contract), nil
}
