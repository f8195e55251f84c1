package login_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/matrix"
)

func TestWhereASubjectStaysRevoked(t *testing.T) {
	shop := must.Get(matrix.ParsePolicy("shop.yaml", []byte(`{policy: shop, profiles: {web: {publish: "a.{user}"}}}`)))
	load := func(revoked string, issuers ...[2]string) *login.Rules {
		var declared, rules string
		for _, is := range issuers {
			declared += fmt.Sprintf(`%s: {oidc: "https://%s.example.com", audience: nats}, `, is[0], is[1])
			rules += fmt.Sprintf(`{id: %[1]s, issuer: %[1]s, profile: web, params: {user: "%[1]s-{sub}"}}, `, is[0])
		}
		text := fmt.Sprintf("{logins: shop, issuers: {%s}, rules: [%s], revoked: [%s]}", declared, rules, revoked)
		return must.Get(loader.Parse("logins.yaml", []byte(text), loader.Options{Loaded: shop}))
	}
	partners := [2]string{"partners", "b"}
	then := load("", [2]string{"corp", "a"}, partners)
	line := login.Bind(then, "web.old", login.IdentityOf(then, "corp", "1001"), nil).String()
	for name, c := range map[string]struct {
		issuers [][2]string // each with its name and its host
		refused []string
		guessed bool
	}{
		"as it was":             {[][2]string{{"corp", "a"}, partners}, []string{"corp"}, false},
		"renamed":               {[][2]string{{"staff", "a"}, partners}, []string{"staff"}, false},
		"moved":                 {[][2]string{{"corp", "c"}, partners}, []string{"corp"}, false},
		"both":                  {[][2]string{{"staff", "c"}, partners}, []string{"staff"}, true},
		"name reused":           {[][2]string{{"old", "a"}, {"corp", "c"}}, []string{"old", "corp"}, true},
		"the other renamed too": {[][2]string{{"staff", "c"}, {"vendors", "b"}}, []string{"staff"}, true},
		"two may succeed it":    {[][2]string{{"staff", "c"}, {"vendors", "d"}}, []string{"staff", "vendors"}, true},
		"retired":               {[][2]string{partners}, nil, false},
		"one more":              {[][2]string{{"corp", "a"}, {"guests", "c"}}, []string{"corp"}, false},
	} {
		rules := load(fmt.Sprintf("%q", line), c.issuers...)
		var refused []string
		for _, is := range c.issuers {
			for _, sub := range []string{"1001", "1002"} {
				id := identity.Identity{Issuer: is[0], Subject: sub, Claims: map[string]any{"sub": sub}}
				if _, err := rules.Decide(&id, login.Connection{}, time.Now()); err != nil {
					refused = append(refused, is[0])
				}
			}
		}
		if said := login.Guessed(rules); c.guessed && !strings.Contains(said, c.refused[len(c.refused)-1]) {
			t.Errorf("%s: %q lacks an issuer", name, said)
		}
		if diff := cmp.Diff(c.refused, refused); diff != "" || (login.Guessed(rules) != "") != c.guessed {
			t.Errorf("%s: it guesses %q (-want +got):\n%s", name, login.Guessed(rules), diff)
		}
	}
}
