package audit

import (
	"path/filepath"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/contract"
)

// TestShapesAreNotMixed: of two holders whose credentials are judged together, neither may hold what the other may.
func TestShapesAreNotMixed(t *testing.T) {
	guard := func(c *contract.Contract, path string) {
		post := c.Rows[slices.IndexFunc(c.Rows, func(r *contract.Row) bool { return r.ID == "STATUS" })]
		post.When = []contract.Cond{{Path: []string{path}, Kind: contract.CondEqual, Values: []string{"alice"}}}
	}
	for _, tt := range []struct {
		name  string
		edit  func(*contract.Contract)
		forge bool
		want  []string
	}{
		{"own", func(*contract.Contract) {}, false, []string{}},
		{"another's entry", func(*contract.Contract) {}, true, []string{codeExcess, "T101"}},
		{"a condition on the owner", func(c *contract.Contract) { guard(c, "owner") }, false, []string{}},
		{"a condition on a derived name", func(c *contract.Contract) {
			w := c.Profiles["worker"]
			w.Derive = []contract.Derive{{Name: "who", Text: tmpl(t, "{owner}")}}
			guard(c, "who")
		}, false, []string{}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, dir := testContract(t), t.TempDir()
			tt.edit(c)
			bob := map[string]any{"owner": "bob", "actor": "dev", "rooms": []any{"team"}}
			write(t, filepath.Join(dir, "a.jwt"), signed(t, user(t, c, "worker", worker())))
			write(t, filepath.Join(dir, "b.jwt"), signed(t, user(t, c, "worker", bob, func(uc *jwt.UserClaims) {
				if tt.forge {
					uc.Pub.Allow = append(uc.Pub.Allow, "app.main.status.alice.dev")
				}
			})))
			r, err := Paths(Config{Contract: c, Now: now()}, []string{dir})
			if err != nil || r.Checked.Files != 2 {
				t.Fatalf("got %v and %+v, want both judged", err, r)
			}
			if diff := cmp.Diff(tt.want, codes(r)); diff != "" {
				t.Errorf("codes (-want +got):\n%s", diff)
			}
			if a, err := newAuditor(Config{Contract: c}); err != nil || !tt.forge && a.eval.Compares(c.Profiles["worker"], "owner") != (tt.name != "own") {
				t.Errorf("compared: got %v", err)
			}
		})
	}
}

// TestHoldersOfAConditionAreTold: an entry whose row asks for another owner is no entry of this one.
func TestHoldersOfAConditionAreTold(t *testing.T) {
	c := testContract(t)
	status := c.Rows[slices.IndexFunc(c.Rows, func(r *contract.Row) bool { return r.ID == "STATUS" })]
	status.When = []contract.Cond{{Path: []string{"owner"}, Kind: contract.CondEqual, Values: []string{"alice"}}}
	for _, tt := range []struct {
		owner string
		want  []string
	}{
		{"alice", []string{}},
		{"bob", []string{codeUnjudged}}, // no sample of bob's reaches the row: a doubt that names it
	} {
		values := map[string]any{"owner": tt.owner, "actor": "dev", "rooms": []any{"team"}}
		r := judged(t, c, user(t, c, "worker", values, func(uc *jwt.UserClaims) {
			uc.Pub.Allow = jwt.StringList{"app.main.status." + tt.owner + ".dev", "app.main.talk." + tt.owner + ".dev.team"}
		}))
		if diff := cmp.Diff(tt.want, codes(r)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.owner, diff)
		}
		if slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Code == codeUnjudged && f.Severity != Error }) {
			t.Errorf("%s: an entry that nothing was held to is no error", tt.owner)
		}
	}
}

// TestHoleTakesNoWildcard: a value that the credential does not state is a literal, unless its grammar admits wildcards: an entry with one
// in its place is none that the row gives, and no residual of the row excuses it.
func TestHoleTakesNoWildcard(t *testing.T) {
	c := testContract(t)
	for entry, want := range map[string][]string{
		"app.main.talk.alice.dev.lobby": {},
		"app.main.talk.alice.dev.*":     {codeExcess},
		"app.main.talk.alice.dev.>":     {codeExcess},
	} {
		r := judged(t, c, user(t, c, "worker", worker(), func(uc *jwt.UserClaims) { uc.Pub.Allow.Add(entry) }))
		if diff := cmp.Diff(want, codes(r)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", entry, diff)
		}
	}
}
