package login_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/mint"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/matrix"
)

const (
	policy = `
policy: shop
profiles:
  writer: {params: {topics: list}, publish: "posts.{topics}.{user}", expires: 2h}
  guest: {subscribe: posts.>}
`
	shopRules = `
- id: WRITER
  issuer: sso
  when: {realm.roles: {has: writer}}
  profile: writer
  params: {user: "{name}", topics: "{[example.com/topics]}"}
- {id: PAIR, issuer: sso, when: {level: {in: [1, 2]}}, profile: writer, params: {user: "{org}-{name}", topics: [news]}}
- {id: GUEST, issuer: sso, when: {banned: {is: absent}}, profile: guest}
`
	agentRules = `
- id: AGENT
  issuer: sso
  profile: agent
  params: {owner: local, actor: "{name}", uid: aaaaaaaaaaaaaaaaaaaaaaaaaa, allowSubscribe: "{read}", allowPublish: "{post}",
    capabilities: "{can}"}
  wildcards: [allowSubscribe]
  max_items: 200
`
	writer = `"realm": {"roles": ["writer"]}, "name": "alice", "example.com/topics": ["news"]`
	agent  = `"name": "alice", "read": ["team.>"], "post": ["team.a"], "can": []`
	nonce  = "0123456789abcdefghijklmnopqrstuv"
)

var (
	now   = time.Unix(1800000000, 5e8)
	shop  = sync.OnceValue(func() *contract.Contract { return must.Get(matrix.ParsePolicy("shop.yaml", []byte(policy))) })
	cotal = sync.OnceValue(func() *contract.Contract { return must.Get(matrix.Embedded("cotal-v0.5")) })
)

func load(c *contract.Contract, rules string) *login.Rules {
	const head = `
issuers: {sso: {oidc: "https://127.0.0.1", audience: nats}}
connection: {connId: "{connect.user}"}
rules:`
	return must.Get(loader.Parse("logins.yaml", []byte("logins: "+c.Name+head+rules), loader.Options{Loaded: c, Space: "main"}))
}

// who returns an identity whose claims are the given JSON members. If a name repeats, the last value wins.
func who(members string) *identity.Identity {
	id := &identity.Identity{Issuer: "sso"}
	d := json.NewDecoder(strings.NewReader("{" + members + "}"))
	d.UseNumber()
	return must.Get(id, d.Decode(&id.Claims))
}

func many(n int) string {
	items := make([]string, n)
	for i := range items {
		items[i] = fmt.Sprint("item", i)
	}
	return string(must.Get(json.Marshal(items)))
}

// outcome is the name of an admitted login, or the reason of its refusal.
func outcome(g *login.Grant, err error) string {
	if refusal, ok := errors.AsType[*identity.Refusal](err); ok {
		return refusal.Reason
	}
	return must.Get(g, err).Name
}

func TestHostileClaimsDoNotFallThrough(t *testing.T) {
	rules := load(shop(), shopRules)
	hostile := []string{`"realm": {"roles": "writer"}`, `"realm": {"roles": [1]}`, `"realm": "x"`, `"realm": null`,
		`"realm": {"roles": ` + many(10000) + `}`, `"example.com/topics": "a,b"`, `"example.com/topics": ["a", "a"]`,
		`"example.com/topics": ` + many(login.DefaultMaxItems+1)}
	for _, v := range []string{`"*"`, `">"`, `"a.b"`, `"a b"`, `" a"`, `"a,b"`, `"a\n"`, `""`, `"{space}"`, `"$SYS"`, `"\u0430"`, `7`, `true`,
		`null`, `["a"]`, `{}`, `"` + strings.Repeat("a", 1<<16) + `"`} {
		hostile = append(hostile, `"name": `+v, `"example.com/topics": ["news", `+v+`]`)
	}
	must.Get(rules.Decide(who(writer), login.Connection{}, now))
	for _, claim := range hostile {
		g, err := rules.Decide(who(writer+", "+claim), login.Connection{}, now)
		if got := outcome(g, err); got != login.BadClaim || len(err.Error()) > 300 {
			t.Errorf("%.60s: got %s (%.400v), want a short refusal", claim, got, err)
		}
	}
}

func TestDecide(t *testing.T) {
	ofShop, ofCotal := load(shop(), shopRules), load(cotal(), agentRules)
	for _, tt := range []struct {
		name               string
		rules              *login.Rules
		claims, user, want string
	}{
		{"first match", ofShop, writer + `, "level": 1`, "bob", "writer.alice"},
		{"longest list", ofShop, writer + `, "example.com/topics": ` + many(login.DefaultMaxItems), "", "writer.alice"},
		{"a dotted name is no path", ofShop, writer + `, "realm": {}, "realm.roles": ["writer"]`, "", "guest"},
		{"no rule", ofShop, `"banned": false`, "", login.NoRule},
		{"null is not absent", ofShop, `"banned": null`, "", login.BadClaim},
		{"joined", ofShop, `"level": 2, "org": "a", "name": "b-c"`, "", "writer.a-b-c"},
		{"joined ambiguously", ofShop, `"level": 2, "org": "a-b", "name": "c"`, "", login.BadClaim},
		{"text for a number", ofShop, `"level": "2"`, "", login.BadClaim},
		{"listed wildcard", ofCotal, agent, nonce, "local.alice"},
		{"unlisted wildcard", ofCotal, agent + `, "post": ["team.>"]`, nonce, login.BadClaim},
		{"optional and missing", ofCotal, `"name": "alice"`, nonce, login.BadClaim},
		{"above the gate", ofCotal, agent + `, "read": ` + many(200), nonce, login.TooLarge},
		{"no id", ofCotal, agent, "", login.BadConnection},
		{"wildcard id", ofCotal, agent, nonce + ".>", login.BadConnection},
		{"id of a minted credential", ofCotal, agent, userKey, login.BadConnection},
		{"id outside the inbox", ofCotal, agent + `, "post": ["` + nonce + `"]`, nonce, login.NotGranted},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			g, err := tt.rules.Decide(who(tt.claims), login.Connection{User: tt.user}, now)
			if diff := cmp.Diff(tt.want, outcome(g, err)); diff != "" {
				t.Error(diff, err)
			}
		})
	}
}

var userKey = must.Get(mint.UserPublic(make([]byte, 32)))

func TestRulesOfAnotherIssuerDoNotMatch(t *testing.T) {
	id := who(writer)
	id.Issuer = "other"
	if got := outcome(load(shop(), shopRules).Decide(id, login.Connection{}, now)); got != login.NoRule {
		t.Errorf("got %s", got)
	}
}

func TestOneNameOfACertificateFillsAParameter(t *testing.T) {
	ca := filepath.Join(t.TempDir(), "ca.pem")
	must.Get(0, os.WriteFile(ca, must.Get(local.NewCA("devices", now)).PEM, 0o600))
	text := fmt.Appendf(nil, "logins: shop\nissuers: {sso: {certificate: %q}}\nrules:%s", ca, shopRules)
	rules, bad := must.Get(loader.Parse("logins.yaml", text, loader.Options{Loaded: shop()})), login.BadClaim
	for names, want := range map[string]string{`["a"]`: "writer.a", `["a", "b"]`: bad, `["*"]`: bad, `[]`: bad, `[null]`: bad} {
		if got := outcome(rules.Decide(who(writer+`, "name": `+names), login.Connection{}, now)); got != want {
			t.Errorf("%s: got %s, want %s", names, got, want)
		}
	}
}

func TestInvariantsJudgeEveryLogin(t *testing.T) {
	c := *shop()
	c.Invariants = []*contract.Invariant{{Code: "X1", Kind: "never", Severity: "error", Direction: contract.DirPublish,
		Families: []contract.Template{contract.Lit("posts.*.root")}}}
	rules := load(&c, shopRules)
	var got []string
	for _, name := range []string{"alice", "root", "root", "bob"} {
		got = append(got, outcome(rules.Decide(who(writer+`, "name": "`+name+`"`), login.Connection{}, now)))
	}
	if diff := cmp.Diff([]string{"writer.alice", login.NotGranted, login.NotGranted, "writer.bob"}, got); diff != "" {
		t.Error(diff)
	}
}

func TestLifetimeIsTheLeast(t *testing.T) {
	const h = time.Hour
	for _, tt := range []struct{ rule, token, want time.Duration }{
		{0, 9 * h, 2 * h}, {h, 9 * h, h}, {8 * h, 9 * h, 2 * h}, {h, time.Minute, time.Minute}, {h, time.Millisecond, 0}, {h, -h, 0},
	} {
		rules, id := load(shop(), shopRules), who(writer)
		rules.List[0].Lifetime, id.Expires = tt.rule, now.Add(tt.token)
		g, err := rules.Decide(id, login.Connection{}, now)
		if tt.want == 0 && outcome(g, err) == login.Expired {
			continue
		}
		if err != nil || tt.want == 0 || g.TTL != tt.want || g.Expires.After(id.Expires) {
			t.Errorf("%v: got %+v, %v", tt, g, err)
		}
	}
}

func BenchmarkDecide(b *testing.B) {
	run := func(name string, rules *login.Rules, id *identity.Identity, users int) {
		b.Run(name, func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				id.Claims["name"] = fmt.Sprint("user", i%users)
				must.Get(rules.Decide(id, login.Connection{User: nonce}, now))
			}
		})
	}
	run("policy-returning", load(shop(), shopRules), who(writer), 1)
	run("policy-new", load(shop(), shopRules), who(writer), 1<<30)
	run("cotal", load(cotal(), agentRules), who(agent), 1<<30)
}
