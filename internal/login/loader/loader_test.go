package loader

import (
	"encoding/json"
	"errors"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/santhosh-tekuri/jsonschema/v6"
	"gopkg.in/yaml.v3"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/matrix"
)

const valid = `logins: cotal-v0.5
space: main
issuers:
  sso: {oidc: "https://127.0.0.1", audience: nats, algorithms: [RS256], jwks_url: "https://127.0.0.1/keys"}
  pods: {kubernetes: "https://127.0.0.1", audience: pods, token_file: token}
  site: {bearers: [{name: ci, claims: {a: [b]}, sha256: abababababababababababababababababababababababababababababababab}]}
connection: {connId: "{connect.user}"}
rules:
- id: A
  issuer: sso
  when: {a: {has: b}, c: true, d: {in: [1, 2]}, "[e.f].g": {is: absent}, h: {equals: i}}
  profile: operator
  params: {owner: local, actor: "{sub}", allowPublish: "{post}"}
  wildcards: [allowPublish]
  max_items: 4
  max_bytes: 32
  lifetime: 1m
- {id: B, issuer: pods, profile: observer}
- id: C
  issuer: site
  profile: observer
  must:
  - resource: auth
    key: "cred.{uid}.{id}"
    where: {state: active, holder: "{o}.{n}"}
    until: exp
reader: auth-reader
`

var mistakes = []struct {
	old, new string
	line     int
	want     string
	schema   bool // true if the JSON schema rejects the mistake too
}{
	{"space: main", "spaec: main", 2, "space", true},
	{"space: main", "", 1, "add space:", false},
	{"cotal-v0.5", "shop", 1, `are for contract "shop", not`, false},
	{"RS256", "HS256", 4, "HS256", true},
	{"audience: nats, ", "", 4, "audience", true},
	{"oidc:", "odic:", 4, "needs one of oidc", true},
	{`jwks_url: "https`, `jwks_url: "ftp`, 4, "issuer sso", false},
	{"audience: pods", "audience: nats", 5, "same URL and audience", false},
	{"token_file", "ca_file", 5, "relative to the logins file", false},
	{"sha256: ab", "sha256: hunter2", 6, "must be 64 hexadecimal digits", true},
	{"name: ci", "name: ci, token: hunter2", 6, "sha256sum", true},
	{"connId:", "actor:", 7, "only choose its inbox id", false},
	{"connect.user", "connect.name", 7, "connect.user", true},
	{"issuer: sso", "issuer: ssso", 10, "sso", false},
	{"has: b", "hsa: b", 11, "has", true},
	{"has: b", "has: b, equals: c", 11, "one test (is, equals, in, has or word), not 2", true},
	{"c: true", "c: ", 11, "c", true},
	{"c: true", "c: absent", 11, "{is: absent}", false},
	{"c: true", "connect.user: x", 11, "client chooses", false},
	{"[1, 2]", "[1, x]", 11, "type of the first", false},
	{"profile: operator", `profile: "{role}"`, 12, "has no profile", true},
	{"{sub}", "{connect.user}", 13, "client chooses", false},
	{"{sub}", "{a}{b}", 13, "separator", false},
	{"{sub}", "{a..b}", 13, "brackets", false},
	{"{sub}", "{sub", 13, "braces", false},
	{`"{sub}"`, "{sub}", 13, "in quotes", false},
	{"{post}", "a.{post}", 13, "is a list", false},
	{"owner: local", "owner: nobody", 13, "does not fit", false},
	{"owner: local, ", "", 9, "owner is missing", false},
	{"owner: local", `owner: local, space: "{s}"`, 13, "cannot set the space", false},
	{"owner: local", `owner: local, other: "{s}"`, 13, "unknown parameter", false},
	{"[allowPublish]", "[actor]", 14, "does not allow wildcards", false},
	{"max_items: 4", "max_items: 0", 15, "1024", true},
	{"lifetime: 1m", "lifetime: 0s", 17, "at least one second", false},
	{"lifetime: 1m", "account: system", 17, "account", false},
	{"id: B", "id: A", 18, "two rules", false},
	{"id: B", "id: B, when: ", 18, "when", true},
	{"id: B", "id: B, when: {}", 18, "when", true},
	{"resource: auth", "resource: auht", 23, "has no bucket", false},
	{"resource: auth", "resource: CHAT", 23, "has no bucket", false},
	{"resource: auth", "resource: presence", 23, "can lose", false},
	{"{uid}.{id}", "{uid}.*", 24, "without wildcards", false},
	{"{uid}.{id}", "{uid}..{id}", 24, "between dots", false},
	{"{uid}.{id}", "{uid}{id}", 24, "separator", false},
	{"{uid}.{id}", "{connect.user}", 24, "client chooses", false},
	{`where: {state: active, holder: "{o}.{n}"}`, "", 23, "where", true},
	{`"{o}.{n}"`, `{in: ["{o}", x]}`, 25, "one claim", false},
	{"{o}.{n}", "{connect.user}", 25, "client chooses", false},
	{"until: exp", "untill: exp", 26, "until", true},
	{"until: exp", `until: "{exp}"`, 26, "field of the entry", false},
	{"reader: auth-reader", "", 23, "add reader:", false},
	{"auth-reader", "mapping-reader", 23, "cannot read", false},
	{"auth-reader", "observer", 23, "cannot read", false},
	{"auth-reader", "agent", 27, "needs parameters", false},
}

func TestMistakes(t *testing.T) {
	o := Options{Loaded: must.Get(matrix.Embedded("cotal-v0.5"))}
	must.Get(Parse("logins.yaml", []byte(valid), o))
	for _, tt := range mistakes {
		_, err := Parse("logins.yaml", []byte(strings.Replace(valid, tt.old, tt.new, 1)), o)
		problems, _ := errors.AsType[problem.Problems](err)
		if len(problems) != 1 || problems[0].Pos.Line != tt.line || !strings.Contains(err.Error()+problems[0].Hint, tt.want) ||
			strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%q: got %v, want one problem with %q in line %d", tt.new, err, tt.want, tt.line)
		}
	}
}

func TestReservedProfiles(t *testing.T) {
	head, _, _ := strings.Cut(valid, "- id: A")
	for _, c := range []*contract.Contract{must.Get(matrix.Embedded("cotal-v0.5")), must.Get(matrix.LoadFile("../../../examples/shop.yaml"))} {
		for name, p := range c.Profiles {
			if !p.Builtin && p.Trust != contract.TrustSealed && p.Home != contract.SystemAccount && name != c.Roles[contract.RoleProvision] {
				continue
			}
			text := strings.Replace(head, "cotal-v0.5", c.Name, 1) + "- {id: A, issuer: sso, profile: " + name + "}"
			if _, err := Parse("logins.yaml", []byte(text), Options{Loaded: c}); err == nil || !strings.Contains(err.Error(), "no login") {
				t.Errorf("%s of %s: got %v", name, c.Name, err)
			}
		}
	}
}

func TestSchemaAgreesWithLoader(t *testing.T) {
	schema := must.Get(jsonschema.NewCompiler().Compile("logins.schema.json"))
	validate := func(text string) error {
		var doc any
		must.Get(0, yaml.Unmarshal([]byte(text), &doc))
		return schema.Validate(doc)
	}
	if err := validate(valid); err != nil {
		t.Error(err)
	}
	for _, tt := range mistakes {
		if err := validate(strings.Replace(valid, tt.old, tt.new, 1)); (err != nil) != tt.schema {
			t.Errorf("%q: got %v, want refused = %v", tt.new, err, tt.schema)
		}
	}
	var doc struct {
		Defs struct {
			Rule       struct{ Properties map[string]any }
			Algorithms struct{ Items struct{ Enum []string } }
		} `json:"$defs"`
	}
	must.Get(0, json.Unmarshal(must.Get(os.ReadFile("logins.schema.json")), &doc))
	want := slices.Concat(ruleKeys, identity.Algorithms())
	got := slices.Concat(sorted.Keys(doc.Defs.Rule.Properties), doc.Defs.Algorithms.Items.Enum)
	if diff := cmp.Diff(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(got))); diff != "" {
		t.Error(diff)
	}
}
