package check

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/matrix"
)

const policy = `
policy: shop
profiles:
  web: {subscribe: "news.{user}"}
  writer: {params: {topics: list}, publish: "posts.{topics}.{user}", expires: 1h}
  guest: {subscribe: posts.>}
`

const issuers = `
issuers:
  a: {oidc: "https://127.0.0.1", audience: a}
  b: {oidc: "https://127.0.0.1", audience: b}
  site: {bearers: [{name: ci, sha256: abababababababababababababababababababababababababababababababab}]}
rules:
`

// load takes rules that are separated by "; " and start with their issuer.
func load(c *contract.Contract, rules string) *login.Rules {
	text := "logins: " + c.Name + issuers
	for i, rule := range strings.Split(rules, "; ") {
		text += fmt.Sprintf("- {id: R%d, issuer: %s}\n", i, rule)
	}
	return must.Get(loader.Parse("logins.yaml", []byte(text), loader.Options{Loaded: c, Space: "main"}))
}

func expect(t *testing.T, c *contract.Contract, rules, want string) {
	t.Helper()
	report := must.Get(Run(load(c, rules)))
	var got []string
	for _, f := range report.Findings {
		got = append(got, f.Rule+" "+f.Severity+" "+f.Code)
	}
	if diff := cmp.Diff(want, strings.Join(got, ", ")); diff != "" {
		t.Errorf("%s\n%s%+v", rules, diff, report)
	}
}

func TestPolicyFindings(t *testing.T) {
	c := must.Get(matrix.ParsePolicy("shop.yaml", []byte(policy)))
	web := func(user string) string { return `, profile: web, params: {user: "` + user + `"}` }
	const guest, writer = ", profile: guest", `, profile: writer, params: {user: "{sub}", topics: "{t}"}`
	for _, tt := range []struct{ rules, want string }{
		{"a, when: {t: {has: x}, sub: {is: present}}" + writer, ""},
		{"a" + web("{org}-{sub}"), ""},
		{"a" + web("x.{sub}"), "R0 warning unsized, R0 error unproven"},
		{"a, lifetime: 2h" + writer, "R0 warning lifetime"},
		{"a, when: {x: {in: [1, 2]}}" + guest + "; a, when: {x: 1, z: 1}" + guest, "R1 error shadowed"},
		{"a, when: {x: 1}" + guest + "; a, when: {x: {in: [1, 2]}}" + guest, ""},
		{"a, when: {x: {is: present}}" + guest + "; a, when: {x.z: {has: 1}}" + guest, "R1 error shadowed"},
		{"a" + web("{sub}") + "; b" + web("b_{sub}"), "R1 error shared_principal"},
		{"a" + web("a_{sub}") + "; b" + web("b_{sub}"), ""},
		{"a" + web("{sub}") + "; b" + writer, "R1 warning shared_principal"},
		{"a" + guest + "; b" + guest, "R1 warning shared_principal"},
		{"a" + web("{sub}") + "; site" + web("{sub}"), "R1 error shared_principal"},
		{"a, when: {sub: {in: [al, bo]}}" + web("{sub}") + "; site" + web("{sub}"), ""},
		{"site" + writer, "R0 error bad_claim, R0 error unproven"},
	} {
		expect(t, c, tt.rules, tt.want)
	}
}

func TestCotalFindings(t *testing.T) {
	c := must.Get(matrix.Embedded("cotal-v0.5"))
	const agent = `a, profile: agent, params: {connId: "{jti}", owner: "u_{o}", actor: "{a}", uid: "{u}"`
	for _, tt := range []struct{ rules, want string }{
		{agent + `, reads: "{r}", allowPublish: ["team.{t}.>", "user.{a}"]}`, ""},
		{agent + `, capabilities: "{c}"}, max_items: 4`, "R0 warning unsized"},
		{agent + `}; b, profile: operator, params: {owner: "{o}", actor: x}`, "R1 warning no_inbox, R1 error shared_principal"},
	} {
		expect(t, c, tt.rules, tt.want)
	}
}

func TestAuditErrorIsReported(t *testing.T) {
	c := must.Get(matrix.ParsePolicy("shop.yaml", []byte(policy)))
	c.Rows = append(c.Rows, &contract.Row{ID: "ALL", Profiles: []string{"guest"},
		Op: contract.Op{Kind: contract.OpPublish, Subject: contract.Lit("$JS.API.>")}})
	if report := must.Get(Run(load(c, "a, profile: guest"))); report.Errors == 0 || report.Rules[0].Admitted == 0 {
		t.Errorf("got %+v, want an admitted set with an error", report)
	}
}

// The hint must name the exact max_items that fits, and the reported JWT size must equal that of a hand-written largest token.
func TestLargestToken(t *testing.T) {
	c := must.Get(matrix.ParsePolicy("shop.yaml", []byte(policy)))
	c.Profiles["writer"].Gate = 3000
	const rule = `a, profile: writer, params: {user: "{sub}", topics: "{t}"}, max_items: `
	var most int
	must.Get(fmt.Sscanf(must.Get(Run(load(c, rule+"32"))).Findings[0].Hint, "write max_items: %d", &most))
	expect(t, c, fmt.Sprint(rule, most), "")
	expect(t, c, fmt.Sprint(rule, most+1), "R0 error too_large")
	var topics []any
	for i := range most {
		topics = append(topics, fmt.Sprintf("%064d", i))
	}
	rules := load(c, fmt.Sprint(rule, most))
	g := must.Get(rules.Apply(rules.List[0], map[string]any{"sub": topics[0], "t": topics}, login.Connection{}))
	if got := must.Get(Run(rules)).Rules[0].JWTBytes; got != g.JWTBytes {
		t.Errorf("got %d bytes, want %d", got, g.JWTBytes)
	}
}

func TestDocumentedFilesPass(t *testing.T) {
	// The example with a reader needs a policy of its own. TestCalloutServeWithRows runs it.
	example := regexp.MustCompile("(?s)```yaml\n(logins: \\S+\n(?:contract|space): .*?)```")
	blocks := example.FindAllSubmatch(must.Get(os.ReadFile("../../../docs/callout/logins.md")), -1)
	if len(blocks) < 2 {
		t.Fatalf("got %d examples, want that of the shop and that of Cotal", len(blocks))
	}
	for _, block := range blocks {
		report := must.Get(Run(must.Get(loader.Parse("../../../examples/logins.yaml", block[1], loader.Options{}))))
		if r := report.Rules[0]; len(report.Findings) > 0 || r.Admitted != r.Tokens {
			t.Errorf("%+v", report)
		}
	}
}
