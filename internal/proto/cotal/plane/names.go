package plane

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/room"
	"github.com/cotalctl/cotalctl/wire"
)

// parseName parses ACTOR or OWNER.ACTOR. For a bare actor without a subject, the owner stays empty.
func (s *Server) parseName(w api.Who) (wire.Principal, error) {
	owner, actor, full := strings.Cut(w.Name, ".")
	switch {
	case owner == "" || full && (actor == "" || w.Subject != ""):
		return wire.Principal{}, api.Errorf(api.BadRequest, "", "the name %q must be ACTOR, or OWNER.ACTOR if --subject is not given", w.Name)
	case full:
		return wire.Principal{Owner: owner, Actor: actor}, nil
	case w.Subject == "":
		return wire.Principal{Actor: w.Name}, nil
	case s.config.People == nil:
		return wire.Principal{}, api.Errorf(api.FailedPrecondition, "start it with --oidc and --audience", "the plane has no OIDC issuer")
	}
	return wire.Principal{Owner: wire.DeriveOwner(s.config.People.URL, w.Subject), Actor: w.Name}, nil
}

// candidates returns the principals that match a partial name. It includes retired ones only if there is no other match.
func (s *Server) candidates(ctx context.Context, like wire.Principal) (living []wire.Principal, err error) {
	all, err := s.plane.Aliases(ctx, like)
	if err != nil || len(all) < 2 {
		return all, err
	}
	for _, who := range all {
		if status, err := s.plane.Show(ctx, who); err != nil {
			return nil, err
		} else if status.State != retired {
			living = append(living, who)
		}
	}
	if living == nil {
		return all, nil
	}
	return living, nil
}

func unknownName(name string) error {
	return api.Errorf(api.NotFound, "cotalctl principal show lists them", "there is no principal %s", name)
}

// find resolves the name in an operation to exactly one lifecycle.
func (s *Server) find(ctx context.Context, o api.Operation) (h wire.Holder, status cotal.Status, err error) {
	like, err := s.parseName(o.Who)
	if err != nil {
		return h, status, err
	}
	found, err := s.candidates(ctx, like)
	switch {
	case err != nil:
		return h, status, err
	case len(found) == 0:
		return h, status, unknownName(o.Name)
	case len(found) > 1:
		return h, status, api.Errorf(api.BadRequest, "name one of them in full", "%s matches several principals: %v", o.Name, found)
	}
	note(ctx, "principal", found[0].Dot())
	if status, err = s.plane.Show(ctx, found[0]); err == nil && o.UID != "" && o.UID != status.LifecycleUID {
		err = api.Errorf(api.Expired, "", "%s has the lifecycle %s, not %s", found[0], status.LifecycleUID, o.UID)
	}
	return wire.Holder{Principal: found[0], LifecycleUID: status.LifecycleUID}, status, err
}

// alias returns the principal to activate for a name. A bare name gets an owner derived from it, and never means another owner's actor.
func (s *Server) alias(ctx context.Context, w api.Who) (wire.Principal, error) {
	who, err := s.parseName(w)
	if err != nil {
		return who, err
	}
	if who.Owner != "" {
		return who, s.checkReserved(ctx, who)
	}
	known, err := s.plane.Aliases(ctx, who)
	who.Owner = wire.DeriveOwner("", who.Actor)
	if len(known) > 0 && !slices.Contains(known, who) {
		return who, api.Errorf(api.Conflict, "name that one in full or with --subject; for a new principal, write "+who.Dot(),
			"the name %s is already used by %s", w.Name, known[0])
	}
	return who, err
}

// checkReserved refuses the names under which the plane and the services act. An agent that got such a name before it was reserved keeps
// it until it is retired.
func (s *Server) checkReserved(ctx context.Context, who wire.Principal) error {
	var refusal error
	switch {
	case who == self, who == room.Self:
		refusal = api.Errorf(api.BadRequest, "choose another name", "%s is the plane itself", who)
	case slices.Contains(dependants(), who.Dot()):
		refusal = api.Errorf(api.BadRequest, "choose another name", "%s is one of the services", who)
	}
	if refusal == nil || who == self {
		return refusal
	}
	status, err := s.plane.Show(ctx, who)
	if cotal.CodeOf(err) == cotal.NotFound || err == nil && status.State != active {
		return refusal
	}
	return err
}

func (s *Server) show(ctx context.Context, w api.Who) (_ []api.Principal, err error) {
	var like wire.Principal
	if w != (api.Who{}) {
		if like, err = s.parseName(w); err != nil {
			return nil, err
		}
	}
	all, err := s.plane.Aliases(ctx, like)
	if err == nil && len(all) == 0 && w.Name != "" {
		err = unknownName(w.Name)
	}
	list := []api.Principal{}
	for _, who := range all {
		status, err := s.plane.Show(ctx, who)
		if err != nil {
			return nil, err
		}
		p := describe(status)
		for _, d := range s.deferredNow() {
			if d.LifecycleUID == p.UID && p.State != retired {
				p.Pending = cmp.Or(p.Pending, d.Kind)
			}
		}
		list = append(list, p)
	}
	return list, err
}

func describe(status cotal.Status) api.Principal {
	p := api.Principal{Principal: status.Principal, UID: status.LifecycleUID, State: status.State, Epoch: status.Epoch,
		Gate: status.Gate.State, Pending: pending(status), Grants: decodeGrants(status.Grants), Credentials: status.Credentials}
	p.Endpoint, _ = status.Grants[endpointKey].(string)
	p.Revoked = p.State == active &&
		slices.ContainsFunc(status.Credentials, func(c cotal.Credential) bool { return c.ID == status.Root && c.State != active })
	return p
}

// pending returns the kind of the lifecycle's unfinished operation, or "".
func pending(status cotal.Status) string {
	if status.State == retired || status.Gate.State == "open" {
		return ""
	}
	return status.Gate.OpKind
}
