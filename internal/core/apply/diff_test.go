package apply_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/apply"
)

func TestWithin(t *testing.T) {
	for _, c := range []struct {
		old, next string
		want      bool
	}{
		{"publish: a.b", "publish: [a.>, c]", true},
		{"publish: a.>", "publish: a.b", false},
		{"publish: a.b", "subscribe: a.b", false},
		{"publish: a.>", "publish: a.>, deny: a.b", false},
		{"publish: a.>, deny: a.b", "publish: a.>", true},
		{"publish: a", "publish: a, source_networks: 10.0.0.0/8", false},
		{`publish: "a.{x}.{z}"`, `publish: "a.{x}.{z}", read: S`, true},
		{`publish: "a.{x}.{z}"`, `publish: "a.{z}.{x}"`, false},
		{`publish: "a.{x}"`, `publish: "a.{x}", params: {x: "[a-z0-9]{1,40}"}`, false},
	} {
		if got := apply.Within(load(t, c.old, ""), load(t, c.next, ""), "p"); got != c.want {
			t.Errorf("%s within %s: got %t", c.old, c.next, got)
		}
	}
}

func TestDiff(t *testing.T) {
	for _, c := range []struct {
		old, next string
		want      []string
	}{
		{"publish: [a, b], kv: {bucket: b, do: read}", "kv: [{do: read, bucket: b}], publish: [b, 'a']", nil},
		{"publish: [a, b]", "publish: [c, a]", []string{"Plan for policy shop in D:", "- p  publish b", "+ p  publish c"}},
		{"consume: S", "consume: {stream: S, filter: s.a}", []string{"Plan for policy shop in D:",
			"! S/p  an existing consumer keeps its old filter until its client updates it or you delete it",
			"- p    consume S", "+ p    consume {filter: s.a, stream: S}"}},
	} {
		old, next, plan := load(t, c.old, ""), load(t, c.next, ""), apply.NewPlan("shop", "D")
		plan.Add(append(apply.Diff(old, next), apply.Notes(old, next)...)...)
		if diff := cmp.Diff(c.want, plan.Lines()); diff != "" {
			t.Errorf("%s to %s: %s", c.old, c.next, diff)
		}
		if same := plan.Same(apply.NewPlan("shop", "D")); same != (c.want == nil) {
			t.Errorf("%s to %s: same as an empty plan: got %t", c.old, c.next, same)
		}
	}
}
