package access

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/matrix"
)

func TestReadName(t *testing.T) {
	shop := must.Get(matrix.ParsePolicy("shop.yaml", []byte(`{policy: shop, profiles: {web: {publish: "chat.{user}"}}}`)))
	const refused = ""
	for _, c := range []struct{ template, arg, connected, want string }{
		{"{sub|token}", "web.alice", "", "web.alice"},
		{"{sub|token}", "web.Alice.B@example.com", "", "web.h_xa65408083ec7996886b5927193b23e8fa62b56070b01f"},
		{"{sub|token}", "web.carol@example.com", "", "web.carol_40example_2ecom"},
		{"{sub|token}", "web.carol_40example_2ecom", "", "web.carol_40example_2ecom"},
		{"{sub|token}", "web.john_doe", "", "web.john_5fdoe"},
		{"{sub|token}", "web.1-2", "", "web.1_2d2"},
		{"{sub|token}", "web.user_42", "", refused},
		{"{sub|token}", "web.user_42", "web.user_42", "web.user_42"},
		{"{sub|token}", "web.auth0_7c12", "web.auth0_5f7c12", refused},
		{"{sub|token}", "web.al-ice", "web.al-ice", "web.al_2dice"},
		{"{sub|token}", "alice", "", refused},
		{"{sub|token}", "web.", "", refused},
		{"ci-{sub|token}", "web.ci-a/b", "", "web.ci-a_2fb"},
		{"ci-{sub|token}", "web.alice", "", refused},
		{"{sub}", "web.john_doe", "", "web.john_doe"},
		{"{sub}", "web.carol@example.com", "", refused},
		{"{sub}", "web.*", "", refused},
		{"{sub}", "gone.alice", "gone.alice", "gone.alice"},
	} {
		text := `{logins: shop, issuers: {sso: {oidc: "https://sso.example.com", audience: nats}},
  rules: [{id: WEB, issuer: sso, profile: web, params: {user: "` + c.template + `"}}]}`
		s := &Session{Config: Config{Rules: must.Get(loader.Parse("logins.yaml", []byte(text), loader.Options{Loaded: shop}))}}
		s.bearers = s.nameBearers
		got, err := s.readName(t.Context(), c.arg, []Identity{{Name: c.connected, Kind: kindLogin}})
		if diff := cmp.Diff(c.want, got); diff != "" || (err != nil) != (c.want == refused) {
			t.Errorf("%s under %s: %v (-want +got):\n%s", c.arg, c.template, err, diff)
		}
	}
}
