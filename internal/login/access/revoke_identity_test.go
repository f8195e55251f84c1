package access

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/matrix"
)

func TestWhomANameStandsFor(t *testing.T) {
	shop := must.Get(matrix.ParsePolicy("shop.yaml", []byte(`{policy: shop, profiles: {web: {was: shop, publish: "a.{user}"}}}`)))
	type seen struct{ name, sub string } // under the rule A
	for name, c := range map[string]struct {
		a, b   string // the templates of two rules
		seen   []seen
		want   []Subject
		isSaid bool // that only the name is revoked
	}{
		"in the name": {a: "{sub}", b: "x-{sub}", want: []Subject{{Identity: "sso/red"}}},
		"never seen":  {a: "{team}", b: "x-{sub}", isSaid: true},
		"seen":        {a: "{team}", b: "{sub}", seen: []seen{{"web.red", "id|1"}}, want: []Subject{{Identity: "sso/id|1"}}},
		"shared":      {a: "{team}", b: "{sub}", seen: []seen{{"web.red", "ci"}, {"web.blue", "ci"}}, isSaid: true},
		"a name for each token": {a: "{jti}", b: "x-{sub}", seen: []seen{{"web.red", "ed"}, {"web.blue", "ed"}},
			want: []Subject{{Identity: "sso/ed", Names: []string{"web.blue"}}}},
		"before a rename":   {a: "{team}", b: "{sub}", seen: []seen{{"shop.red", "ann"}}, want: []Subject{{Identity: "sso/ann"}}},
		"an actor":          {a: "{act.sub}", b: "x-{sub}", seen: []seen{{"web.red", "ann"}}, isSaid: true},
		"one of two shared": {a: "{team}", b: "x-{sub}", seen: []seen{{"web.red", "ci"}, {"web.blue", "ci"}, {"web.red", "ann"}}, isSaid: true},
		"either rule":       {a: "{team}", b: "{sub}", isSaid: true},
		"with a space":      {a: "{team}", b: "{sub}", seen: []seen{{"web.red", "a b"}}, want: []Subject{{Identity: "sso/=a_20b"}}},
		"with its other name": {a: "r{sub}", b: "x-{sub}", seen: []seen{{"web.red", "ed"}, {"web.blue", "ed"}},
			want: []Subject{{Identity: "sso/ed", Names: []string{"web.blue"}}}},
	} {
		text := `{logins: shop, issuers: {sso: {oidc: "https://sso.example.com", audience: nats}}, rules: [
  {id: A, issuer: sso, when: {ci: true}, profile: web, params: {user: "` + c.a + `"}},
  {id: B, issuer: sso, profile: web, params: {user: "` + c.b + `"}}]}`
		rules := must.Get(loader.Parse("logins.yaml", []byte(text), loader.Options{Loaded: shop}))
		s := &Session{Config: Config{Rules: rules}, file: login.OriginOf(rules).Logins}
		s.bearers = s.nameBearers
		var connected []Identity
		for _, conn := range c.seen {
			connected = append(connected, Identity{Name: conn.name, Kind: kindLogin, who: login.IdentityOf(rules, "sso", conn.sub), version: "0." + s.file.ByRule["A"]})
		}
		r := &Revocation{Name: "web.red"}
		s.bind(r, connected, nil, nil)
		if diff := cmp.Diff(c.want, r.Subjects, cmpopts.EquateEmpty()); diff != "" || (r.NameOnly != "") != c.isSaid {
			t.Errorf("%s: it says %q (-want +got):\n%s", name, r.NameOnly, diff)
		}
	}
}
