package apply_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/matrix"
)

// parse loads a policy with the profile p on line 5 and the tests on line 6.
func parse(profile, tests string) (*contract.Contract, error) {
	return matrix.ParsePolicy("p.yaml", []byte("policy: shop\nstreams: {S: {subjects: s.>}, COPY: {mirror: S}}\nbuckets: {b: {}}\n"+
		"profiles:\n  p: {"+profile+"}\n"+tests))
}

func load(t *testing.T, profile, tests string) *contract.Contract {
	t.Helper()
	c, err := parse(profile, tests)
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func TestRunTests(t *testing.T) {
	const own, missing = `kv: {bucket: b, keys: "{user}.>", do: [read, write]}`, " is not granted for that"
	for _, c := range []struct{ profile, test, failure string }{
		{"publish: a.>", "can: publish a.*.c", ""},
		{"publish: a.b", "can: publish a.*", "a.any" + missing},
		{"publish: a.>, deny: a.x", "can: publish a.*", "a.x" + missing},
		{"publish: a.>, deny: a.x", "cannot: publish a.x", ""},
		{"publish: a.b", "cannot: request a.>", "can publish a.b"},
		{"publish: a.b", "can: request a.b", "a.b" + missing},
		{"subscribe: a.b", "can: serve a.b", "a.b" + missing},
		{"serve: a.b", "can: serve a.b, cannot: serve a.c", ""},
		{"serve: a.b", "cannot: subscribe a.b", "can subscribe a.b"},
		{"subscribe: a.*", "can: subscribe a.*, cannot: subscribe a.b.c", ""},
		{"read: S", "cannot: subscribe s.x", "can read s.x from stream S"},
		{"read: COPY", "cannot: read S s.x", "can read s.x from stream COPY"},
		{"read: S", "can: consume S s.x", "s.x" + missing},
		{"read: {stream: S, filter: s.a.>}", "can: read S s.a.b, cannot: subscribe s.b.>", ""},
		{"consume: S", "can: consume S, cannot: kv read b", ""},
		{"consume: {stream: S, filter: s.a}", "can: consume S s.a, cannot: read S s.b", ""},
		{"consume: {stream: S, filter: [s.a, s.b]}", "can: consume S s.b, cannot: read S s.c", ""},
		{"consume: {stream: S, filter: s.a, create: false}", "cannot: subscribe s.>", "can read s.a from stream S"},
		{"inspect: all", "cannot: read S", ""},
		{"manage: {stream: S, do: backup}", "cannot: read S s.a", "can read s.a from stream S"},
		{"manage: {stream: S, do: update}", "cannot: subscribe x", "can configure a stream to capture x and pass it on"},
		{own, "can: [kv read b alice.>, kv write b alice.x], cannot: [kv read b bob.>, kv write b bob.>]", ""},
		{own, "cannot: kv read b *.x", "can read $KV.b.alice.x from bucket b"},
		{own, "cannot: kv write b *.x", "can publish $KV.b.alice.x"},
		{"kv: b", "can: kv write b x", "$KV.b.x" + missing},
		{"admin: true", "can: [request a, serve a, consume S, read S, kv write b]", ""},
		{`publish: "a.{rooms}.{user}", params: {rooms: list}`, "params: {rooms: [x, z]}, can: publish a.z.alice, cannot: publish a.w.*", ""},
	} {
		t.Run(c.profile+" "+c.test, func(t *testing.T) {
			got := ""
			var probs problem.Problems
			if err := apply.RunTests(load(t, c.profile, "tests: {p.alice: {"+c.test+"}}")); errors.As(err, &probs) {
				_, got, _ = strings.Cut(probs[0].What, ", but ")
				if probs[0].Pos.Line != 6 || !strings.Contains(probs[0].Hint, "p.yaml:5:") {
					t.Errorf("got %s with hint %q, want lines 6 and 5", probs[0].Pos, probs[0].Hint)
				}
			} else if err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(c.failure, got); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func TestInvalidTests(t *testing.T) {
	for tests, want := range map[string]string{
		`q.a: {can: publish a}`:           `6:9: test q.a: profile "q" is not declared`,
		`p: {can: publish a}`:             `6:9: test p: no value for user`,
		`p.a: {}`:                         `6:9: test p.a tests nothing`,
		`p.a: {cant: publish a}`:          `6:15: unknown key`,
		`p.a: {can: pubish a}`:            `6:20: test p.a: "pubish a" must begin with one of consume, kv read`,
		`p.a: {can: ""}`:                  `6:20: `,
		`p.a: {can: publish a b}`:         `must have the form publish SUBJECT`,
		`p.a: {can: kv read}`:             `must have the form kv read BUCKET [KEYS]`,
		`p.a: {can: [publish: a]}`:        `a line is not text`,
		`p.a: {cannot: publish a..b}`:     `must name a valid subject`,
		`p.a: {cannot: "publish {user}"}`: `must not contain a placeholder`,
		`p.a: {cannot: read b}`:           `stream "b" is not declared`,
		`p.a: {cannot: read S t.x}`:       `6:23: test p.a: filter "t.x" matches nothing`,
		`p.a.b: {cannot: publish x}`:      `6:25: test p.a.b: `,
	} {
		c, err := parse(`publish: "a.{user}"`, "tests: {"+tests+"}")
		if err == nil {
			err = apply.RunTests(c)
		}
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %s", tests, err, want)
		}
	}
}
