package plane

import (
	"cmp"
	"context"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/broker/cotal"
	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Act is the JWT claim "act" of a login token. It names the token's entry in the credential ledger (§10).
type Act struct {
	Owner        string `json:"owner"`
	Actor        string `json:"actor"`
	LifecycleUID string `json:"lifecycleUid,omitempty"`
	CredentialID string `json:"credentialId"`
	Endpoint     string `json:"endpoint,omitempty"` // encoded as in a key; if set, InstanceID replaces LifecycleUID
	InstanceID   string `json:"instanceId,omitempty"`
}

func (a Act) holder() wire.Holder {
	return wire.Holder{Principal: wire.Principal{Owner: a.Owner, Actor: a.Actor}, LifecycleUID: a.LifecycleUID}
}

// recode converts a value by way of JSON.
func recode(from, into any) error {
	text, err := json.Marshal(from)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}

// claims builds a login token's claims, except its times. It fails unless the logins file would admit the token with all its parameters.
func (s *Server) claims(profile string, act Act, params map[string]any) (claims map[string]any, err error) {
	filled := map[string]any{}
	for _, rule := range loginRules() {
		for _, list := range rule.lists {
			if rule.profile == profile {
				filled[list] = []any{} // a login needs every claim that its rule names
			}
		}
	}
	maps.Copy(filled, params)
	err = recode(map[string]any{"iss": s.url, "aud": audience(s.space.Name), "sub": act.Owner, "act": act, "profile": profile,
		"params": filled}, &claims)
	if err != nil {
		return nil, err
	}
	if slices.Contains(views, profile) {
		claims["view"] = profile
	}
	grant, err := s.issuing().rules.Decide(&identity.Identity{Issuer: issuerName, Claims: claims}, login.Connection{User: digest()}, time.Now())
	if err != nil {
		return nil, api.Errorf(api.FailedPrecondition, "", "no login can carry these grants: %v", err)
	}
	for _, name := range sorted.Keys(params) {
		if grant.Rule.Params[name] == nil {
			return nil, api.Errorf(api.FailedPrecondition, "use a credential file", "a login cannot carry the parameter %s", name)
		}
	}
	return claims, nil
}

// bearer signs a login token. Call it only after the ledger has recorded the credential that act names.
func (s *Server) bearer(profile string, act Act, params map[string]any, expires time.Time) (api.Bearer, error) {
	claims, err := s.claims(profile, act, params)
	if err != nil {
		return api.Bearer{}, err
	}
	claims["iat"], claims["exp"] = s.config.Env.Now().Unix(), expires.Unix()
	payload, err := json.Marshal(claims)
	if err != nil {
		return api.Bearer{}, err
	}
	token, err := s.keys.sign(payload)
	return api.Bearer{Token: token, Expires: expires.Truncate(time.Second).UTC(), Principal: act.holder().Dot(), UID: act.LifecycleUID,
		CredentialID: act.CredentialID, Sentinel: s.sentinel}, err
}

// claimant returns the credential that the caller has proved to hold: with a signature by its seed, or with a login token for one of the given
// profiles. It does not check the ledger.
func (s *Server) claimant(ctx context.Context, profiles ...string) (act Act, err error) {
	c := callOf(ctx)
	if c.proof != "" {
		p, refusal := exchange.Verify(c.proof, s.space.Name, c.route, c.body, s.config.Env.Now())
		if refusal != nil {
			return Act{}, api.Errorf(string(refusal.Code), "", "%s", refusal.Message)
		}
		return actOf(cotal.Credential{ID: p.User, Principal: p.Principal, LifecycleUID: p.UID, Endpoint: p.Endpoint}), nil
	}
	id, err := s.bearers.Verify(ctx, identity.Presented{Token: c.token}, s.config.Env.Now())
	if err != nil {
		return Act{}, err
	}
	if profile, _ := id.Claims["profile"].(string); !slices.Contains(profiles, profile) || recode(id.Claims["act"], &act) != nil {
		return Act{}, api.Errorf(api.PermissionDenied, "an agent gets its own with cotalctl principal token",
			"this call needs a login token of the profile %s", strings.Join(profiles, " or "))
	}
	return act, nil
}

// presenter authenticates the calling agent, and checks in the ledger that its credential is still valid.
func (s *Server) presenter(ctx context.Context) (Act, error) {
	act, err := s.claimant(ctx, agentProfile)
	if err != nil {
		return Act{}, err
	} else if act.Endpoint != "" {
		return Act{}, api.Errorf(api.PermissionDenied, "sign with the first user of the file", "this call needs an agent's credential")
	}
	note(ctx, "principal", ep.Cut(act.holder().Dot(), 140))
	if _, err := s.plane.Verify(ctx, act.credential()); err != nil {
		return Act{}, err
	}
	return act, nil
}

// actOf returns the act claim for a credential.
func actOf(c cotal.Credential) Act {
	owner, actor, _ := strings.Cut(c.Principal, ".")
	if c.Endpoint == "" {
		return Act{Owner: owner, Actor: actor, CredentialID: c.ID, LifecycleUID: c.LifecycleUID}
	}
	return Act{Owner: owner, Actor: actor, CredentialID: c.ID, Endpoint: ep.Token(c.Endpoint), InstanceID: c.LifecycleUID}
}

// credential is the inverse of actOf.
func (a Act) credential() cotal.Credential {
	return cotal.Credential{ID: a.CredentialID, Principal: a.holder().Dot(), LifecycleUID: cmp.Or(a.LifecycleUID, a.InstanceID),
		Endpoint: ep.Name(a.Endpoint)}
}

// release signs a login token for a credential that the ledger has recorded.
func (s *Server) release(ctx context.Context, a cotal.Access) (api.Bearer, error) {
	note(ctx, "credential", a.Credential.ID)
	return s.bearer(a.Profile, actOf(a.Credential), a.Params, a.Credential.Expires)
}
