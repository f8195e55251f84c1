package grantee_test

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

func TestShippedCredentials(t *testing.T) {
	app := AppContract(t)
	readShipped(t, func(set *compile.PermissionSet, h *grantee.Grantee) []byte {
		tags, err := h.Scope.Tags()
		Must(t, err)
		return Signed(t, User(t, app, "writer", map[string]any{}, func(uc *jwt.UserClaims) {
			uc.Permissions, uc.Tags, uc.Expires = set.JWT(), tags, 0
			if id, ok := h.Scope.Param(contract.KeyParam(h.Profile)); ok { // the sample's id is made up
				for _, list := range [][]string{uc.Pub.Allow, uc.Pub.Deny, uc.Sub.Allow, uc.Sub.Deny, uc.Tags} {
					for i := range list {
						list[i] = strings.ReplaceAll(list[i], id, uc.Subject)
					}
				}
			}
			if h.Profile.Subs > 0 {
				uc.Subs = h.Profile.Subs
			}
			if life := h.Profile.Lifetime; life.Class != contract.LifetimeNone {
				uc.Expires = time.Now().Add(max(life.Default, life.Max)).Unix()
			}
		}))
	})
}

func TestShippedSets(t *testing.T) {
	readShipped(t, func(set *compile.PermissionSet, _ *grantee.Grantee) []byte { return SetJSON(t, set) })
}

// readShipped encodes every sample of every shipped profile, reads it back, and expects it to be clean.
func readShipped(t *testing.T, encode func(*compile.PermissionSet, *grantee.Grantee) []byte) {
	judged := 0
	for _, c := range Shipped(t) {
		for _, topology := range c.Topologies {
			placed := Placed(t, c, topology.Name)
			rules := invariants.Resolve(placed, "main", c.Invariants...)
			for _, profile := range sorted.Values(c.Profiles) {
				for sample, h := range placed.Samples(profile, 3) {
					estate := inventory.ReadBytes("x", encode(sample.Set, h))
					Must(t, estate.Unread.Err())
					wantClean(t, rules, estate.Users[0], grantee.New(placed, estate.Users[0]))
					judged++
				}
			}
		}
	}
	if judged < 40 {
		t.Errorf("judged %d, want at least 40", judged)
	}
}

// wantClean expects no error, no A013, and a row for every allow entry.
func wantClean(t *testing.T, rules *invariants.Rules, u *inventory.User, h *grantee.Grantee) {
	t.Helper()
	h.Join()
	name := h.Contract.Name + " " + h.Contract.Placed.Name + " " + h.ProfileName()
	ctx := checks.Context{Estate: &inventory.Estate{}, Contract: h.Contract, Now: time.Now()}
	for _, hit := range slices.Concat(checks.RunSet(h), rules.Run(h), rules.RunJWT(h, u), ctx.Run(u)) {
		waived := name == "cotal-v0.3 single manager" && slices.Contains([]string{"A001", "A002", "A004"}, hit.Code)
		if hit.Severity == checks.Error && !waived || hit.Code == checks.Unjudged {
			t.Errorf("%s: %s %s: %s", name, hit.Code, hit.Grant, hit.Says)
		}
	}
	for g := range h.Written() {
		if !g.Deny && len(h.Rows[g]) == 0 {
			t.Errorf("%s: no row for %s", name, g)
		}
	}
}

// Row names in a file are not trusted.
func TestForgedRows(t *testing.T) {
	c := AppContract(t)
	topology, _ := c.Topology("")
	_, set := Compiled(t, c, "writer", map[string]any{})
	set.Pub.Allow = append(slices.Clone(set.Pub.Allow), compile.Entry{Pattern: "$JS.API.STREAM.MSG.GET.LOG_main",
		Rows: []string{"LOG-READ"}})
	r, err := audit.Bytes(audit.Config{Contract: c, Topology: topology.Name}, "set.json", SetJSON(t, set))
	Must(t, err)
	if diff := cmp.Diff([]string{"A011", "A017", "T106"}, Codes(r)); diff != "" {
		t.Errorf("codes (-want +got):\n%s", diff)
	}
	for _, f := range r.Findings {
		if slices.Contains(f.Rows, "LOG-READ") || f.Severity != audit.Error && f.Code != "A100" {
			t.Errorf("got %+v, want an error without the claimed row", f)
		}
	}
	_, honest := Compiled(t, c, "scanner", map[string]any{})
	r, err = audit.Bytes(audit.Config{Contract: c}, "set.json", SetJSON(t, honest))
	Must(t, err)
	if len(Codes(r)) > 0 || !slices.ContainsFunc(r.Findings, func(f audit.Finding) bool {
		return f.Code == "A017" &&
			f.Severity == audit.Note && f.Rows[0] == "LOG-READ"
	}) {
		t.Errorf("the honest set: got %+v, want the declared power as a note of its row", r.Findings)
	}
}

// Two holders that are audited together are each checked against their own identity.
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
		{"another's entry", func(*contract.Contract) {}, true, []string{"A011", "T101"}},
		{"a condition on the owner", func(c *contract.Contract) { guard(c, "owner") }, false, []string{}},
		{"a condition on a derived name", func(c *contract.Contract) {
			w := c.Profiles["worker"]
			w.Derive = []contract.Derive{{Name: "who", Text: Tmpl(t, "{owner}")}}
			guard(c, "who")
		}, false, []string{}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c, dir := AppContract(t), t.TempDir()
			tt.edit(c)
			bob := map[string]any{"owner": "bob", "actor": "dev", "rooms": []any{"team"}}
			WriteFile(t, filepath.Join(dir, "a.jwt"), Signed(t, User(t, c, "worker", Worker())))
			WriteFile(t, filepath.Join(dir, "b.jwt"), Signed(t, User(t, c, "worker", bob, func(uc *jwt.UserClaims) {
				if tt.forge {
					uc.Pub.Allow = append(uc.Pub.Allow, "app.main.status.alice.dev")
				}
			})))
			r, err := audit.Paths(audit.Config{Contract: c, Now: Now()}, []string{dir})
			if err != nil || r.Checked.Files != 2 {
				t.Fatalf("got %v and %+v, want both judged", err, r)
			}
			if diff := cmp.Diff(tt.want, Codes(r)); diff != "" {
				t.Errorf("codes (-want +got):\n%s", diff)
			}
			if got := Placed(t, c, "").Eval.Compares(c.Profiles["worker"], "owner"); !tt.forge && got != (tt.name != "own") {
				t.Errorf("compared: got %v", got)
			}
		})
	}
}

// A row with a condition on the owner gives nothing to another owner.
func TestHoldersOfAConditionAreTold(t *testing.T) {
	c := AppContract(t)
	status := c.Rows[slices.IndexFunc(c.Rows, func(r *contract.Row) bool { return r.ID == "STATUS" })]
	status.When = []contract.Cond{{Path: []string{"owner"}, Kind: contract.CondEqual, Values: []string{"alice"}}}
	for _, tt := range []struct {
		owner string
		want  []string
	}{
		{"alice", []string{}},
		{"bob", []string{"A013"}}, // no sample for bob reaches the row, so A013 names it
	} {
		values := map[string]any{"owner": tt.owner, "actor": "dev", "rooms": []any{"team"}}
		r := Judged(t, c, User(t, c, "worker", values, func(uc *jwt.UserClaims) {
			uc.Pub.Allow = jwt.StringList{"app.main.status." + tt.owner + ".dev", "app.main.talk." + tt.owner + ".dev.team"}
		}))
		if diff := cmp.Diff(tt.want, Codes(r)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.owner, diff)
		}
		if slices.ContainsFunc(r.Findings, func(f audit.Finding) bool { return f.Code == "A013" && f.Severity != audit.Error }) {
			t.Errorf("%s: an entry that nothing was held to is no error", tt.owner)
		}
	}
}

// A parameter that the credential does not state matches literals only, unless its grammar admits wildcards.
func TestHoleTakesNoWildcard(t *testing.T) {
	c := AppContract(t)
	for entry, want := range map[string][]string{
		"app.main.talk.alice.dev.lobby": {},
		"app.main.talk.alice.dev.*":     {"A011"},
		"app.main.talk.alice.dev.>":     {"A011"},
	} {
		r := Judged(t, c, User(t, c, "worker", Worker(), func(uc *jwt.UserClaims) { uc.Pub.Allow.Add(entry) }))
		if diff := cmp.Diff(want, Codes(r)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", entry, diff)
		}
	}
}
