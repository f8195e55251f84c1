package login_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
)

var subToken = must.Get(login.ParseTemplate("{sub|token}")).Claims[0]

func encoded(text string) string {
	return must.Get(subToken.Lookup(map[string]any{"sub": text})).(string)
}

// Users store rows under these values, so they must never change. A hash is from: printf %s TEXT | sha256sum | cut -c1-45
func TestKnownTokens(t *testing.T) {
	a := func(n int) string { return strings.Repeat("a", n) }
	for text, want := range map[string]string{
		"alice":     "alice",
		"a|b":       "a_7cb",
		"a_7cb":     "a_5f7cb",
		"aB":        "a_42",
		"aä":        "a_c3_a4",
		"a\x00":     "a_00",
		"h_x":       "h_5fx",
		a(48):       a(48),
		a(45) + ".": a(45) + "_2e",
		a(46) + ".": "h_x88e9d1e5af234939321d072dfaea648b06e130d42cc3a",
		a(49):       "h_x8f9bec6a62dd28ebd36d1227745592de6658b36974a3b",
		a(49) + "b": "h_x6fb9a8093fe744e8095c0b4f482feb40c54cccc17ab58",
		"Alice":     "h_x3bc51062973c458d5a6f2d8d64a023246354ad7e064b1",
		"*":         "h_x684888c0ebb17f374298b65ee2807526c066094c701bc",
	} {
		if diff := cmp.Diff(want, encoded(text)); diff != "" {
			t.Errorf("%q: %s", text, diff)
		}
	}
}

// relatives returns a text with those that a careless encoding would confuse with it.
func relatives(text string) []string {
	token := encoded(text)
	return []string{text, token, encoded(token), text + "a", text + "b", text + "_", "_" + text, strings.ToUpper(text), strings.ToLower(text)}
}

func TestTokensAreDistinctAndFit(t *testing.T) {
	t.Parallel()
	grammars := []*contract.Grammar{portal().Profiles["web"].TypeOf("user").Grammar, cotal().Grammars["actor"]}
	texts := rapid.OneOf(
		rapid.StringN(1, 100, -1),
		rapid.StringMatching(`[ahx_25fA|.]{1,5}`),
		rapid.StringMatching(`a{42,50}[ab_.]{0,3}`),
		rapid.Map(rapid.SliceOfN(rapid.Byte(), 1, 60), func(b []byte) string { return string(b) }),
	)
	textOf, hashed := map[string]string{}, 0
	for seed := range 2000 {
		for _, text := range relatives(texts.Example(seed)) {
			token := encoded(text)
			if other, seen := textOf[token]; seen && other != text {
				t.Fatalf("seed %d: %q and %q both give %s", seed, text, other, token)
			} else if seen {
				continue
			}
			textOf[token] = text
			if len(token) > 48 || strings.Contains(token, ".") || !login.ValidKey(token) {
				t.Fatalf("seed %d: %q gives %q, want one token of a key, of at most 48 bytes", seed, text, token)
			}
			for _, g := range grammars {
				if err := compile.CheckGrammar(g, token); err != nil {
					t.Fatalf("seed %d: %q: %v", seed, text, err)
				}
			}
			if strings.HasPrefix(token, "h_x") {
				hashed++
			}
		}
	}
	if escaped := len(textOf) - hashed; min(hashed, escaped) < 1000 {
		t.Errorf("got %d hashed and %d escaped texts, want 1000 of each", hashed, escaped)
	}
}

func portalRules(rule string) (*login.Rules, error) {
	const file = "{logins: portal, reader: reader, issuers: {sso: {oidc: 'https://127.0.0.1', audience: nats}}, rules: [{id: A, issuer: sso, %s}]}"
	return loader.Parse("logins.yaml", fmt.Appendf(nil, file, rule), loader.Options{Loaded: portal()})
}

// login revoke finds the row from the name alone, in which the claim is already encoded.
func TestRowOfAnEncodedName(t *testing.T) {
	const hash = "h_x3bc51062973c458d5a6f2d8d64a023246354ad7e064b1"
	type found struct {
		Name    string
		CanName bool
		Row     string // "" if the name does not determine it
	}
	for _, tt := range []struct{ user, key, sub, name, row string }{
		{"{sub}", "user.{sub}", "Alice", "web.Alice", "user.Alice"},
		{"{sub|token}", "user.{sub|token}", "auth0|1", "web.auth0_7c1", "user.auth0_7c1"},
		{"{sub|token}", "user.{sub|token}", "Alice", "web." + hash, "user." + hash},
		{"ci-{sub|token}", "job.{sub|token}.state", "a.b", "web.ci-a_2eb", "job.a_2eb.state"},
		{"{org.id|token}-{sub|token}", "{org.id|token}.{sub|token}", "a-b", "web.x_2dy-a_2db", "x_2dy.a_2db"},
		{"{sub|token}", "user.{sub}", "a-b", "web.a_2db", ""},
		{"{sub|token}", "user.{sub|token}.{sub}", "a-b", "web.a_2db", ""},
		{"{sub|token}", "org.{org.id|token}", "a-b", "web.a_2db", ""},
	} {
		rules := must.Get(portalRules(webAs(tt.user) + mustRow(tt.key)))
		rule, g := rules.List[0], must.Get(rules.Decide(who(`"org": {"id": "x-y"}, "sub": "`+tt.sub+`"`), login.Connection{}, now))
		got := found{Name: g.Name, CanName: rule.CanName(g.Name)}
		if ref, own := rule.OwnRow(g.Name); own {
			if got.Row = ref.Key; ref != g.Needs[0].Ref || !rule.Must[0].Covers(ref) {
				t.Errorf("%v: the login needs %v, but its name gives %v", tt, g.Needs[0].Ref, ref)
			}
		}
		if diff := cmp.Diff(found{tt.name, true, tt.row}, got); diff != "" {
			t.Error(tt, diff)
		}
	}
	rule := must.Get(portalRules(webAs("ci-{sub|token}") + mustRow("user.{sub|token}"))).List[0]
	for name, want := range map[string]bool{"web.ci-a": true, "web.a": false, "web.ci-": false, "guest.ci-a": false} {
		if _, own := rule.OwnRow(name); own != want || rule.CanName(name) != want {
			t.Errorf("%s: OwnRow is %t and CanName is %t, want %t", name, own, rule.CanName(name), want)
		}
	}
}
