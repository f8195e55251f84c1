package login_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/matrix"
)

func TestClaimsInRows(t *testing.T) {
	policy := must.Get(matrix.ParsePolicy("p.yaml", []byte(`{policy: p, buckets: {b: {history: 1}}, profiles: {web: {publish: a}, r: {kv: b}}}`)))
	rules := must.Get(loader.Parse("l.yaml", []byte(`{logins: p, reader: r, issuers: {i: {oidc: "https://127.0.0.1", audience: nats}},
rules: [{id: A, issuer: i, profile: web, must: [{resource: b, key: "k.{a}-{b}", where: {f: "{c}"}}]}]}`), loader.Options{Loaded: policy}))
	apply := func(name string, v any) (login.Grant, error) {
		claims := map[string]any{"a": "x", "b": "y", "c": "z"}
		claims[name] = v
		return rules.Apply(rules.List[0], claims, login.Connection{})
	}
	for name, values := range map[string][]any{
		"a": {"", "*", ">", "x.y", "x-y", "x y", `x"`, `\u002a`, "x\n", "x\x00", "ä", "x:y", strings.Repeat("x", 65), nil, true,
			json.Number("1"), []any{"x"}},
		"c": {"", nil, []any{"z"}, map[string]any{}},
	} {
		for _, v := range values {
			if g, err := apply(name, v); err == nil {
				t.Errorf("%s = %q: got %v, want a refusal", name, v, g.Needs)
			}
		}
	}
	// The parameters are the same each time, so this also shows that no login gets the rows of another from the cache.
	for _, tt := range [][3]any{
		{"b", "y-Z", `A [k.x-y-Z of b] [f is "z"]`},
		{"c", "a.b@c", `A [k.x-y of b] [f is "a.b@c"]`},
		{"c", json.Number("7"), `A [k.x-y of b] [f is the number 7]`},
	} {
		g := must.Get(apply(tt[0].(string), tt[1]))
		if rule, refs := login.ParseTags(g.Tags); fmt.Sprint(rule, " ", refs, g.Needs[0].Where) != tt[2] {
			t.Errorf("got %v and %v, want %s", g.Tags, g.Needs[0].Where, tt[2])
		}
	}
}
