//go:build integration

package plane

import (
	"context"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

func TestExchange(t *testing.T) {
	r := newRig(t, "split")
	bot, ann := r.agent("bot"), r.token("ann", time.Hour)
	person := api.Activation{Operation: api.Operation{Who: api.Who{Name: "ann", Subject: "id-ann"}}, Grants: api.Grants{Views: views[:1]}}
	natstest.Must(api.Activate.Call(t.Context(), r.admin, person))(t)
	bearer := natstest.Must(r.exchanged(bot.Secret, api.Login{}))(t)
	for _, c := range []struct {
		name, token string
		in          api.Login
		want        string
	}{
		{"secret", bot.Secret, api.Login{}, "ok"},
		{"person", ann, api.Login{}, "ok"},
		{"granted view", ann, api.Login{View: "observer"}, "ok"},
		{"other view", ann, api.Login{View: "admin"}, api.PermissionDenied},
		{"view by secret", bot.Secret, api.Login{View: "observer"}, api.PermissionDenied},
		{"another owner's actor", ann, api.Login{Actor: "bot"}, api.PermissionDenied},
		{"wildcard actor", ann, api.Login{Actor: "*"}, api.BadRequest},
		{"person who was not activated", r.token("eve", time.Hour), api.Login{}, api.PermissionDenied},
		{"expired token", r.token("ann", -time.Hour), api.Login{}, api.Expired},
		{"edited secret", strings.Replace(bot.Secret, ":1:", ":2:", 1), api.Login{}, api.Unauthenticated},
		{"a bearer cannot renew itself", bearer.Token, api.Login{}, api.Unauthenticated},
		{"nothing", "", api.Login{}, api.Unauthenticated},
	} {
		got, err := r.exchanged(c.token, c.in)
		if want(t, c.name, code(got, err), c.want); err == nil {
			r.admitted(withBearer(got))
		}
	}
	brief := natstest.Must(r.exchanged(r.token("ann", 5*time.Minute), api.Login{}))(t)
	want(t, "the bearer ends with the token", time.Until(brief.Expires) <= 5*time.Minute, true)
	if _, err := api.Show.Call(t.Context(), natstest.Must(api.Holder(r.URL(), ann, nil))(t), api.Who{}); err == nil {
		t.Error("a holder reached a route of the operator")
	}
	r.sameGrants(bot, bearer)
	r.badBearers(bearer)
}

// sameGrants verifies a bearer through OIDC discovery, and compares its permissions with those of the principal's credential file.
func (r *rig) sameGrants(out api.Outcome, bearer api.Bearer) {
	t := r.t
	verifier := natstest.Must(identity.NewVerifier([]identity.Issuer{{Name: issuerName, Kind: identity.OIDC, URL: r.URL(), Audience: "cotal-main"}},
		identity.Options{}))(t)
	defer verifier.Close()
	verifier.Wait(t.Context())
	id := natstest.Must(verifier.Verify(t.Context(), identity.Presented{Token: bearer.Token}, time.Now()))(t)
	grant := natstest.Must(r.issuing().rules.Decide(&id, login.Connection{User: newID()}, time.Now()))(t)
	file := natstest.Must(jwt.DecodeUserClaims(natstest.Must(jwt.ParseDecoratedJWT([]byte(out.Creds)))(t)))(t)
	if diff := cmp.Diff(slices.Sorted(slices.Values(file.Pub.Allow)), slices.Sorted(slices.Values(grant.Set.JWT().Pub.Allow))); diff != "" {
		t.Error(diff)
	}
}

// badBearers tries invalid bearers that have the plane's own signature.
func (r *rig) badBearers(good api.Bearer) {
	t, hour := r.t, time.Now().Add(time.Hour)
	present := func(b api.Bearer) (Act, error) {
		return r.presenter(context.WithValue(t.Context(), callKey{}, &call{token: b.Token}))
	}
	act := natstest.Must(present(good))(t)
	for _, c := range []struct {
		name, uid, credential string
		expires               time.Time
		want                  string
	}{
		{"control", good.UID, good.CredentialID, hour, "ok"},
		{"expired bearer", good.UID, good.CredentialID, time.Now().Add(-time.Second), api.Expired},
		{"no row", good.UID, "root-7", hour, api.Unauthenticated},
		{"wrong UID", newID(), good.CredentialID, hour, api.Unauthenticated},
	} {
		act.LifecycleUID, act.CredentialID = c.uid, c.credential
		b := natstest.Must(r.bearer(agentProfile, act, r.loginParams(api.Grants{}), c.expires))(t)
		if want(t, c.name, code(present(b)), c.want); c.want == "ok" {
			r.admitted(withBearer(b))
		} else {
			r.denied(withBearer(b))
		}
	}
}
