package plane

import (
	"context"
	"crypto/hmac"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
)

func (s *Server) openVerifiers(context.Context) (err error) {
	var issuers []identity.Issuer
	if s.config.People != nil {
		issuers = append(issuers, *s.config.People)
	}
	s.people, err = identity.NewVerifier(issuers, identity.Options{MaxWait: closeWait, OnFetch: func(_ string, err error) {
		if err != nil {
			s.log.Warn("key fetch failed", "issuer", s.config.People.URL, "error", err)
		}
	}})
	if err != nil {
		return exit.Usage(err, "")
	}
	s.onClose(s.people.Close)
	if s.bearers, err = identity.NewVerifier(s.issuing().rules.Issuers, identity.Options{}); err == nil {
		s.onClose(s.bearers.Close)
	}
	return err
}

// exchange turns a person's token or an agent's secret into a login token for the root credential of the current epoch (§10).
func (s *Server) exchange(ctx context.Context, in api.Login) (none api.Bearer, err error) {
	identify := s.identifyPerson
	if strings.HasPrefix(callOf(ctx).token, api.SecretPrefix) {
		identify = s.identifyAgent
	}
	who, lifetime, err := identify(ctx, in)
	if err != nil {
		return none, err
	}
	note(ctx, "principal", who.Dot())
	act, expires := Act{Owner: who.Owner, Actor: who.Actor, LifecycleUID: who.uid}, s.config.Env.Now().Add(lifetime)
	stored, err := s.plane.Grants(ctx, act.holder())
	if err != nil {
		return none, err
	}
	grants := decodeGrants(stored)
	profile, params := agentProfile, s.loginParams(grants)
	if in.View != "" {
		if !slices.Contains(grants.Views, in.View) {
			return none, api.Errorf(api.PermissionDenied, "", "%s was not granted the view %.40q", who.Dot(), in.View)
		}
		profile, params = in.View, nil
		note(ctx, "view", in.View)
	}
	root, err := s.plane.MintRoot(ctx, act.holder(), who.epoch, expires)
	if err != nil {
		return none, err
	}
	act.CredentialID = root.ID
	return s.bearer(profile, act, params, expires)
}

func (s *Server) identifyAgent(ctx context.Context, in api.Login) (incarnation, time.Duration, error) {
	who, ok := s.keys.open(callOf(ctx).token)
	if !ok {
		return incarnation{}, 0, api.Errorf(api.Unauthenticated, "", "the secret was not issued by this plane")
	}
	if in.View != "" || in.Actor != "" && in.Actor != who.Actor {
		return incarnation{}, 0, api.Errorf(api.PermissionDenied, "", "a secret logs in only as its own agent, and with no view")
	}
	current, epoch, err := s.currentSecret(ctx, wire.Holder{Principal: who.Principal, LifecycleUID: who.uid})
	if err == nil && !hmac.Equal([]byte(current), []byte(callOf(ctx).token)) {
		err = api.Errorf(api.Expired, "a takeover or a restore has revoked it; cotalctl principal activate writes a new file or secret",
			"%s is at epoch %d, and this secret of epoch %d is not valid there", who.Principal, epoch, who.epoch)
	}
	who.epoch = epoch
	return who, s.config.Lifetime, err
}

// currentSecret returns the only valid secret of a lifecycle, and the lifecycle's epoch.
func (s *Server) currentSecret(ctx context.Context, h wire.Holder) (string, uint64, error) {
	secret, epoch, err := s.plane.Secret(ctx, h)
	return s.keys.secret(incarnation{h.Principal, h.LifecycleUID, secret.Epoch}, secret.Salt), epoch, err
}

// identifyPerson verifies an OIDC token and returns the person's principal, with a login token lifetime that does not outlast the OIDC token.
func (s *Server) identifyPerson(ctx context.Context, in api.Login) (incarnation, time.Duration, error) {
	id, err := s.people.Verify(ctx, identity.Presented{Token: callOf(ctx).token}, s.config.Env.Now())
	if err != nil {
		return incarnation{}, 0, err
	}
	note(ctx, "subject", id.Subject)
	found, err := s.candidates(ctx, wire.Principal{Owner: wire.DeriveOwner(s.config.People.URL, id.Subject), Actor: in.Actor})
	switch {
	case err != nil:
		return incarnation{}, 0, err
	case len(found) == 0:
		return incarnation{}, 0, api.Errorf(api.PermissionDenied, "ask the operator for cotalctl principal activate NAME --subject SUB",
			"subject %q has no such principal", id.Subject)
	case len(found) > 1:
		return incarnation{}, 0, api.Errorf(api.BadRequest, "name the actor", "you have several principals: %v", found)
	}
	current, err := s.plane.Resolve(ctx, found[0])
	return incarnation{found[0], current.LifecycleUID, current.Epoch}, min(s.config.Lifetime, id.Expires.Sub(s.config.Env.Now())), err
}
