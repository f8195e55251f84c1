package login_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/matrix"
)

const portalPolicy = `
policy: portal
buckets: {people: {history: 1}}
profiles:
  web: {publish: "news.{user}"}
  member: {params: {teams: list}, publish: "teams.{teams}.{user}"}
  guest: {subscribe: news.>}
  reader: {kv: people}
`

// shape is the claim set of one kind of token, as its provider documents it.
type shape struct {
	Source, Issuer string
	Claims         json.RawMessage
}

var (
	portal = sync.OnceValue(func() *contract.Contract { return must.Get(matrix.ParsePolicy("portal.yaml", []byte(portalPolicy))) })
	shapes = sync.OnceValue(func() (all map[string]shape) {
		err := json.Unmarshal(must.Get(os.ReadFile("testdata/providers/tokens.json")), &all)
		return must.Get(all, err)
	})
	signer = sync.OnceValue(func() *local.Issuer {
		i := new(local.Issuer)
		return must.Get(i, i.Rotate())
	})
)

// present signs a shape and decides it by a logins file with these rules, each given without its id and issuer. The JSON members of change
// replace claims.
func present(t *testing.T, c *contract.Contract, name, change string, rules ...string) (*login.Grant, error) {
	t.Helper()
	s, dir, at := shapes()[name], t.TempDir(), time.Unix(1798279210, 0)
	if s.Source == "" {
		t.Fatalf("shape %s names no source", name)
	}
	text := "logins: " + c.Name + "\n" + string(must.Get(os.ReadFile("testdata/providers/issuers.yaml")))
	if strings.Contains(strings.Join(rules, ""), "must:") {
		text += "reader: reader\n"
	}
	text += "connection: {connId: '{connect.user}'}\nrules:\n"
	for i, rule := range rules {
		text += fmt.Sprintf("- {id: R%d, issuer: %s, %s}\n", i, s.Issuer, rule)
	}
	path := filepath.Join(dir, "logins.yaml")
	must.Get(0, errors.Join(os.WriteFile(path, []byte(text), 0o600), os.WriteFile(filepath.Join(dir, "jwks.json"), signer().KeySet(), 0o600)))
	loaded, err := loader.Load(path, loader.Options{Loaded: c, Space: "main"})
	if err != nil {
		t.Fatal(err)
	}
	verifier := must.Get(identity.NewVerifier(loaded.Issuers, identity.Options{}))
	defer verifier.Close()
	verifier.Wait(t.Context())
	claims := identity.DecodeObject(s.Claims)
	maps.Copy(claims, who(change).Claims)
	id, err := verifier.Verify(t.Context(), identity.Presented{Token: must.Get(signer().Sign(claims))}, at)
	if err != nil {
		return nil, err
	}
	return loaded.Decide(&id, login.Connection{User: nonce}, at)
}

// verdict is the [outcome], followed by the teams and the required rows of a grant.
func verdict(g *login.Grant, err error) string {
	text := outcome(g, err)
	if err != nil {
		return text
	}
	if teams := g.Params["teams"]; teams != nil {
		text += fmt.Sprint(" in ", teams)
	}
	for _, need := range g.Needs {
		text += " if " + need.Key
	}
	return text
}

func webAs(user string) string { return "profile: web, params: {user: '" + user + "'}" }

func mustRow(key string) string {
	return ", must: [{resource: people, key: '" + key + "', where: {state: active}}]"
}

func guestIf(when string) string { return "when: {" + when + "}, profile: guest" }

func TestSubjectsOfProviders(t *testing.T) {
	t.Parallel()
	// The hashes are from sha256sum.
	subjects := map[string]struct {
		plain string // "" if {sub} is refused
		token string
	}{
		"entra-v1":           {"", "h_x32ddaa9640c9e2a19c62485d87e87a29782499edded0b"},
		"entra-v2":           {"-Rb8nT3xWq5LzC0vJm7YhK2dPs9FgA4eUi6oN_1tXwM", "h_xfc489159730fb812bf445efe0a6520c0d0ada462645f7"},
		"entra-overage":      {"Hd4sV9pLm2Qe7Zt0BxNc5RkW8yGa3JfU6iTo1vPqS-A", "h_xf265072997f98949f1180ea7b747230bfb1c9d68ddfe4"},
		"entra-hasgroups":    {"Hd4sV9pLm2Qe7Zt0BxNc5RkW8yGa3JfU6iTo1vPqS-A", "h_xf265072997f98949f1180ea7b747230bfb1c9d68ddfe4"},
		"entra-app":          {"29b6e0f8-53c1-47da-8e74-d0a1c5f93b62", "29b6e0f8_2d53c1_2d47da_2d8e74_2dd0a1c5f93b62"},
		"okta-id":            {"00u3fk8rwpB6nYx2q5d7", "00u3fk8rwp_426n_59x2q5d7"},
		"okta-access":        {"", "mira_2eholt_2bops_40shop_2eexample"},
		"okta-machine":       {"0oa9zd4yhsE1uLm6r5d7", "0oa9zd4yhs_451u_4cm6r5d7"},
		"auth0-user":         {"", "auth0_7c67d1b40c9e2f5a83c6017be4"},
		"auth0-machine":      {"", "h_xbd064c07b8b271e273d67aaf89389d1fe6969050dfb3c"},
		"google-workspace":   {"108452736190284657731", "108452736190284657731"},
		"google-private":     {"115903827461550938216", "115903827461550938216"},
		"google-service":     {"103775019284460127958", "103775019284460127958"},
		"keycloak":           {"3d9a61f4-c7b2-4e08-95a3-f1e64b0c8d27", "3d9a61f4_2dc7b2_2d4e08_2d95a3_2df1e64b0c8d27"},
		"keycloak-federated": {"", "h_x88a36e04e5ddebfeb6f521e2806a35ec6f59a098f8216"},
		"dex":                {"CgRtaXJhEgRsZGFw", "h_xafd8fa22e720475e0113d86b58c821d309ba3160235c3"},
		"github":             {"", "h_x717683eeb7d276c0dd98ea5c0bffd2ba6cc033c5cbd23"},
		"github-enterprise":  {"", "h_xd379a600ec34aec5c33764f8f2662e293ba36aef39b5f"},
		"gitlab-ci":          {"", "h_xffa4552243ed53019445efb3bb55ac3ff120900c9393a"},
		"gitlab-user":        {"14270553", "14270553"},
		"kubernetes":         {"", "system_3aserviceaccount_3aorders_3aexporter_2ev2"},
		"distributed":        {"u-5521", "u_2d5521"},
	}
	if diff := cmp.Diff(sorted.Keys(shapes()), sorted.Keys(subjects)); diff != "" {
		t.Fatal(diff)
	}
	for name, sub := range subjects {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			plain := login.BadClaim
			if sub.plain != "" {
				plain = "web." + sub.plain
			}
			for _, tt := range []struct {
				contract   *contract.Contract
				rule, want string
			}{
				{portal(), webAs("{sub}"), plain},
				{portal(), webAs("{sub|token}"), "web." + sub.token},
				{portal(), webAs("sixteen-letters-{sub|token}"), "web.sixteen-letters-" + sub.token},
				{portal(), "profile: guest" + mustRow("user.{sub|token}"), "guest if user." + sub.token},
				{cotal(), "profile: operator, params: {owner: local, actor: '{sub|token}'}", "local." + sub.token},
				{cotal(), "profile: operator, params: {owner: local, actor: 'ci_{sub|token}'}", "local.ci_" + sub.token},
			} {
				g, err := present(t, tt.contract, name, "", tt.rule)
				if diff := cmp.Diff(tt.want, verdict(g, err)); diff != "" {
					t.Error(tt.rule, diff, err)
				}
				refusal, refused := errors.AsType[*identity.Refusal](err)
				if refused && !strings.Contains(refusal.Hint, "|token}") {
					t.Errorf("%s: the hint does not offer the encoding: %s", tt.rule, refusal.Hint)
				}
			}
		})
	}
}
