package plane

import (
	"cmp"
	"context"
	"strconv"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/broker/services/registration"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

// States of a lifecycle, and kinds of operation.
const (
	active, retired                  = "active", "retired"
	activation, takeover, retirement = "activation", "takeover", "retirement"
)

// byOperator is the requester recorded for calls over the socket. It has no dot, so it cannot be a principal.
const byOperator = "operator"

// operationOn returns the Op (id and requester) for an operation. The id is derived from the lifecycle's state, so a retry continues the
// same operation.
func operationOn(status cotal.Status, kind string, more ...string) cotal.Op {
	if pending(status) == kind {
		return cotal.Op{ID: status.Gate.OpID, By: byOperator}
	}
	return cotal.Op{ID: digest(append(more, kind, status.LifecycleUID, strconv.FormatUint(status.Epoch, 10))...), By: byOperator}
}

func (s *Server) activate(ctx context.Context, in api.Activation) (none api.Outcome, err error) {
	who, err := s.alias(ctx, in.Who)
	if err != nil {
		return none, err
	}
	note(ctx, "principal", who.Dot())
	if who == registration.Hosts && (in.Creds || in.Secret || len(in.Calls)+len(encodeGrants(in.Grants)) > 0) {
		return none, api.Errorf(api.PermissionDenied, "choose another name", "%s stands for the credentials of host profiles", who)
	}
	status, err := s.plane.Show(ctx, who)
	if err != nil && cotal.CodeOf(err) != cotal.NotFound {
		return none, err
	}
	if err := checkViews(in); err != nil {
		return none, err
	}
	if in.Params, err = s.withCalls(ctx, in.Params, in.Calls); err != nil {
		return none, err
	}
	grants, h := encodeGrants(in.Grants), wire.Holder{Principal: who, LifecycleUID: status.LifecycleUID}
	exists := status.State == active && pending(status) != activation
	if exists {
		if len(grants) > 0 && fingerprint(grants) != fingerprint(status.Grants) {
			return none, api.Errorf(api.Conflict, "leave the grants out to keep them, or change them with cotalctl principal grant",
				"%s is active with other grants: %s", who, fingerprint(status.Grants))
		}
		grants = status.Grants
	}
	if err := s.rehearse(ctx, in.Operation, who, grants); err != nil {
		return none, err
	}
	if !registration.Own(who) { // activating those is part of the plane's start
		if err := s.checkFit(!exists); err != nil {
			return none, err
		}
	}
	if exists {
		if err := s.restoreDurables(ctx, h, status); err != nil {
			return none, err
		}
		return s.issueInstance(ctx, in.Operation, h, status, false)
	}
	if err := s.checkNoEarlierCredential(who); err != nil {
		return none, err
	}
	if h, err = s.plane.Activate(ctx, operationOn(status, activation, who.Dot(), fingerprint(grants)), who, grants); err != nil {
		return none, err
	}
	return s.issue(ctx, in.Operation, h, 1, true)
}

// restoreDurables creates the durables of an active agent again, if somebody has deleted them.
func (s *Server) restoreDurables(ctx context.Context, h wire.Holder, status cotal.Status) error {
	if registration.Own(h.Principal) || status.Grants[endpointKey] != nil || pending(status) != "" {
		return nil
	}
	params := paramsOf(status.Grants)
	params["owner"], params["actor"], params["uid"] = h.Owner, h.Actor, h.LifecycleUID
	return s.issuing().Holders(record.Principal).Restore(ctx, params)
}

func (s *Server) takeover(ctx context.Context, in api.Operation) (none api.Outcome, err error) {
	h, status, err := s.find(ctx, in)
	if err != nil {
		return none, err
	}
	if err := s.rehearse(ctx, in, h.Principal, status.Grants); err != nil {
		return none, err
	}
	if in.Creds || in.Secret { // a takeover that issues nothing only revokes, and needs no check
		if err := s.checkFit(false); err != nil {
			return none, err
		}
	}
	unrevoked := s.revokeForgotten(ctx, h)
	defer func() { err = cmp.Or(err, unrevoked) }()
	if instances, err := s.instancesOf(ctx, h, status); err != nil {
		return none, err
	} else if len(instances) > 0 {
		return s.takeoverWith(ctx, in, h, status, instances)
	}
	secret, _, err := s.plane.Secret(ctx, h)
	if undecided(err) {
		return none, err
	}
	if err == nil && secret.Epoch <= in.Epoch && in.Epoch < status.Epoch {
		in.Epoch = status.Epoch // only changes of grants have ended that epoch, and its secret is still valid
	}
	if in.Epoch != 0 && in.Epoch != status.Epoch && pending(status) != takeover {
		return s.issue(ctx, in, h, in.Epoch+1, false)
	}
	op := operationOn(status, takeover)
	if in.ID != "" {
		op.ID = digest(takeover, h.Dot(), in.ID)
	}
	epoch, err := s.plane.Takeover(ctx, op, h)
	if err != nil {
		return none, err
	}
	return s.issue(ctx, in, h, epoch, epoch > status.Epoch || pending(status) != "")
}

func (s *Server) retire(ctx context.Context, in api.Operation) (none api.Outcome, err error) {
	h, status, err := s.find(ctx, in)
	if err != nil {
		return none, err
	}
	changed := status.State != retired
	unrevoked := s.revokeForgotten(ctx, h)
	defer func() { err = cmp.Or(err, unrevoked) }()
	if err := s.removeInstances(ctx, h, status); err != nil {
		return none, err
	}
	status.Gate = cotal.GateStatus{} // do not continue a manager's retirement; Retire then reports it as a conflict
	if err := s.retireForGood(ctx, operationOn(status, retirement), h, status.Credentials); err != nil {
		return none, err
	}
	status.State, status.Gate.State, status.Credentials = retired, retired, nil // do not read it again: the alias may already have a successor
	return api.Outcome{Principal: describe(status), Changed: changed}, nil
}
