package plane

import (
	"context"
	"errors"
	"regexp"
	"strconv"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/plane/api"
	"github.com/cotalctl/cotalctl/cotal/creds"
	"github.com/cotalctl/cotalctl/internal/space"
	"github.com/cotalctl/cotalctl/wire"
)

// States of a lifecycle, and kinds of operation.
const (
	active, retired                  = "active", "retired"
	activation, takeover, retirement = "activation", "takeover", "retirement"
)

// byOperator is the requester recorded for calls over the socket. It has no dot, so it cannot be a principal.
const byOperator = "operator"

// operationOn returns the Op for an operation on a lifecycle. The id is derived from the current state, so a repeated request continues the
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
	stands := status.State == active && pending(status) != activation
	if stands {
		if len(grants) > 0 && fingerprint(grants) != fingerprint(status.Grants) {
			return none, api.Errorf(api.Conflict, "leave the grants out to keep them; to change them, retire it and activate it again",
				"%s is active with other grants: %s", who, fingerprint(status.Grants))
		}
		grants = status.Grants
	}
	if err := s.rehearse(ctx, in.Operation, who, grants); err != nil {
		return none, err
	}
	if stands {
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

func (s *Server) takeover(ctx context.Context, in api.Operation) (none api.Outcome, err error) {
	h, status, err := s.find(ctx, in)
	if err != nil {
		return none, err
	}
	if err := s.rehearse(ctx, in, h.Principal, status.Grants); err != nil {
		return none, err
	}
	if instances, err := s.instancesOf(ctx, h, status); err != nil {
		return none, err
	} else if len(instances) > 0 {
		return s.takeoverWith(ctx, in, h, status, instances)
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
	if err := s.removeInstances(ctx, h, status); err != nil {
		return none, err
	}
	status.Gate = cotal.GateStatus{} // do not continue a manager's retirement; Retire then reports it as a conflict
	if err := s.plane.Retire(ctx, operationOn(status, retirement), h); err != nil && !errors.Is(err, cotal.ErrRetired) {
		return none, err
	}
	status.State, status.Gate.State, status.Credentials = retired, retired, nil // do not read it again: the alias may already have a successor
	return api.Outcome{Principal: describe(status), Changed: changed}, nil
}

func agentDuty(h wire.Holder, grants cotal.Params, ttl time.Duration) space.Duty {
	params := withoutViews(grants)
	params["owner"], params["actor"], params["uid"] = h.Owner, h.Actor, h.LifecycleUID
	return space.Duty{Profile: agentProfile, Values: params, TTL: ttl, KeyParam: "credential"}
}

// rehearse signs a throwaway credential, so that an operation fails before its first write if its result could not be issued.
func (s *Server) rehearse(ctx context.Context, in api.Operation, who wire.Principal, grants cotal.Params) error {
	act := Act{Owner: who.Owner, Actor: who.Actor, LifecycleUID: newID(), CredentialID: newID()}
	if _, err := s.space.Sign(ctx, agentDuty(act.holder(), grants, in.TTL)); err != nil {
		return badRequest(err)
	}
	if !in.Secret && in.Subject == "" {
		return nil
	}
	_, err := s.claims(agentProfile, act, s.loginParams(decodeGrants(grants)))
	return err
}

// issue checks that an incarnation is still current, and creates the requested credential file and secret.
func (s *Server) issue(ctx context.Context, in api.Operation, h wire.Holder, epoch uint64, changed bool) (none api.Outcome, err error) {
	status, err := s.plane.Show(ctx, h.Principal)
	if err != nil {
		return none, err
	}
	out := api.Outcome{Principal: describe(status), Changed: changed}
	switch p := out.Principal; {
	case p.Pending != "":
		return none, api.Errorf(api.Conflict, "the plane's log says what it waits for", "the %s of %s is unfinished", p.Pending, h.Dot())
	case p.UID != h.LifecycleUID || p.Epoch != epoch || p.State != active:
		return none, api.Errorf(api.Expired, "", "%s has changed since: lifecycle %s is %s at epoch %d", h.Dot(), p.UID, p.State, p.Epoch)
	case p.Revoked:
		return none, api.Errorf(api.FailedPrecondition, "cotalctl principal takeover admits it again", "the login of %s is revoked", h.Dot())
	}
	if in.Secret {
		out.Secret = s.keys.secret(incarnation{h.Principal, h.LifecycleUID, epoch})
	}
	if !in.Creds {
		return out, nil
	}
	minted, err := s.space.Mint(ctx, agentDuty(h, status.Grants, in.TTL))
	if err != nil {
		return none, err
	}
	if _, err := s.plane.MintStatic(ctx, h, epoch, minted.JWT); err != nil {
		return none, err
	}
	note(ctx, "credential", minted.PublicKey)
	users := []*space.Minted{minted}
	if endpoint := out.Principal.Endpoint; endpoint != "" {
		serving, err := s.mintServe(ctx, cotal.Instance{Endpoint: endpoint, ID: h.Actor}, epoch, in.TTL)
		if err != nil {
			return none, err
		}
		users = append(users, serving...)
	}
	out.Inbox, out.Expires = minted.Inbox, time.Unix(minted.Expires, 0)
	out.Creds, err = s.credsFile(users)
	return out, err
}

// credsFile builds a credential file. It includes the URLs of the broker and the plane, so that its holder needs nothing else.
func (s *Server) credsFile(users []*space.Minted) (string, error) {
	file := creds.File{Server: withoutLogins(s.config.Space.Server), Plane: s.url}
	for _, user := range users {
		one, err := creds.Parse(user.Text)
		if err != nil {
			return "", err
		}
		file.Users = append(file.Users, one.Users...)
	}
	return string(file.Text()), nil
}

// withoutLogins drops the user and password of each URL.
func withoutLogins(servers string) string {
	return regexp.MustCompile(`[^/,]*@|\s`).ReplaceAllString(servers, "")
}
