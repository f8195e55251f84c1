package apply_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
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
		{"publish: [a, b]", "publish: [c, a]", []string{"Plan for policy shop in D:", "~ profile p", "    - publish b", "    + publish c",
			"In all: changes 1 profile."}},
		{"publish: a.>, deny: a.b, expires: 1d", "publish: a.>, expires: 2d", []string{"Plan for policy shop in D:", "~ profile p",
			"    - deny a.b (no longer forbidden)", "    ~ expires 1d → 2d", "In all: changes 1 profile."}},
		{"consume: S", "consume: {stream: S, filter: s.a}", []string{"Plan for policy shop in D:",
			"~ profile p", "    - consume S", "    + consume {filter: s.a, stream: S}",
			"! consumer S/p: an existing consumer keeps its old filter until its client updates it or you delete it",
			"In all: changes 1 profile."}},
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

func TestWrite(t *testing.T) {
	for _, c := range []struct {
		screen     textfmt.Screen
		line, want string
	}{
		{textfmt.Screen{Width: 20}, "    + publish orders.created now", "    + publish\n      orders.created\n      now\n"},
		{textfmt.Screen{Width: 10}, "  cotalctl apply --delete A", "  cotalctl apply --delete A\n"},
		{textfmt.Screen{Color: true}, "+ profile a", "\x1b[1;32m+\x1b[0m profile a\n"},
		{textfmt.Screen{Color: true}, "! a [needs --force]", "\x1b[1;35m!\x1b[0m \x1b[1;31ma [needs --force]\x1b[0m\n"},
		{textfmt.Screen{}, "! a\n+ b", "! a\\n+ b\n"},
	} {
		var out strings.Builder
		c.screen.Writer = &out
		apply.Write(c.screen, c.line)
		if diff := cmp.Diff(c.want, out.String()); diff != "" {
			t.Errorf("%q: %s", c.line, diff)
		}
	}
}
