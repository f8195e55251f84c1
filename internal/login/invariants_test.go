package login

import (
	"math/rand/v2"
	"testing"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
	"github.com/cotalctl/cotalctl/matrix"
)

// The random names collide with each other and with words of the contract. Some sets are compiled for a different user, and must be
// refused.
func TestRememberedFormsAgreeWithTheJudge(t *testing.T) {
	c, err := matrix.Embedded("cotal-v0.5")
	if err != nil {
		t.Fatal(err)
	}
	topology, _ := c.Topology("")
	rules, rule := &Rules{Contract: c, Topology: topology, Space: "main"}, &Rule{Profile: c.Profiles["agent"]}
	random := rand.New(rand.NewPCG(1, 2))
	pick := func(words ...string) string { return words[random.IntN(len(words))] }
	name := func() string { return pick("zora", "zeno", "zita", "zack", "main") }
	rounds, refused := 5000, 0
	if !tier.Long {
		rounds = 300
	}
	for range rounds {
		command := map[string]any{"name": pick("evict-principal", "zzzzz-yyyyyyyyy"), "class": "ephemeral",
			"rails": []any{"one"}, "targets": []any{"none"}}
		endpoint, channel, actor := pick("delivery", "zzzzzzzz"), name(), name()
		input := func(actor string) (compile.Input, *compile.Scope) {
			in := compile.Input{Values: map[string]any{"space": "main", "owner": "local", "actor": actor, "uid": "bbbbbbbbbbbbbbbbbbbbbbbbbb",
				"allowPublish": []any{channel}, "capabilities": []any{map[string]any{"endpoint": endpoint, "commands": []any{command}}}}}
			scope, err := compile.NewScope(c, topology, rule.Profile, in)
			if err != nil {
				t.Fatal(err)
			}
			return in, scope
		}
		in, scope := input(actor)
		_, source := input(pick(actor, actor, name()))
		set, err := compile.Compile(source, "")
		if err != nil {
			t.Fatal(err)
		}
		got, gotErr := rules.violations(rule, in, scope, set)
		want, wantErr := rules.judge(rule, scope, set)
		if len(got) != len(want) || gotErr != nil || wantErr != nil {
			t.Fatalf("%v: got %v, %v, want %v, %v", in.Values, got, gotErr, want, wantErr)
		}
		refused += min(len(want), 1)
	}
	if forms := len(rules.judges.passed); refused < rounds/3 || forms == 0 || forms > 15 {
		t.Errorf("got %d refusals of %d and %d forms, want both kinds of refusal, and 3 calls in 5 patterns of names", refused, rounds, forms)
	}
}
