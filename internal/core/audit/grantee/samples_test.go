package grantee_test

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

// Every row of a shipped profile produces an entry for some parameters in some account, and the compiled sets have no error.
func TestShippedRowsAreReached(t *testing.T) {
	for _, c := range Shipped(t) {
		for _, topology := range c.Topologies {
			placed := Placed(t, c, topology.Name)
			rules := invariants.Resolve(placed, "main", c.Invariants...)
			for _, profile := range sorted.Values(c.Profiles) {
				if missed := unreached(placed, profile, reachedRows(t, placed, rules, profile)); len(missed) > 0 {
					t.Errorf("%s %s: rows of %s that no input reaches: %v", c.Name, topology.Name, profile.Name, missed)
				}
			}
		}
	}
}

func reachedRows(t *testing.T, c *grantee.Contract, rules *invariants.Rules, profile *contract.Profile) map[string]bool {
	t.Helper()
	reached := map[string]bool{}
	for u, h := range c.Samples(profile, 0) {
		grants, err := compile.Resolve(h.Scope, h.Account)
		Must(t, err)
		for i := range grants {
			reached[grants[i].Row.ID] = true
		}
		wantClean(t, rules, u, h)
	}
	return reached
}

// A row for "*" skips the profiles that it excepts, a family binds its parameter, and each name that a key leaves unbound becomes one "*".
func TestExceptAndFamily(t *testing.T) {
	c := AppContract(t)
	word := c.Grammars["word"]
	c.Kinds = map[string]*contract.Kind{"job": {Name: "job", Key: Tmpl(t, "job.{word}.{nonce}"), Split: true},
		"head": {Name: "head", Key: Tmpl(t, "head.{word}")}}
	c.Resources["shelf"] = &contract.Resource{ID: "shelf", Bucket: true, Name: Tmpl(t, "shelf_{space}"), Home: "main",
		Config: map[string]any{}}
	c.Profiles["keeper"] = &contract.Profile{Name: "keeper", Home: "main", Trust: contract.TrustSinglePurpose, Params: []*contract.Param{
		{Name: "kind", Type: &contract.Type{Kind: contract.TypeMember, Of: "kinds",
			Within: &contract.Filter{Of: "kinds", Where: map[string]bool{"split": true}}}},
		{Name: "conn", Type: &contract.Type{Kind: contract.TypeScalar, Grammar: word}}}}
	key := Tmpl(t, "{kind.key}.spec")
	c.Rows = []*contract.Row{
		{ID: "INBOX", Profiles: []string{"*"}, Except: []string{"keeper"},
			Op: contract.Op{Kind: contract.OpSubscribe, Subject: Tmpl(t, "_INBOX_{conn}.>")}},
		{ID: "KEEP", Profiles: []string{"keeper"}, Unbound: "*", Op: contract.Op{Kind: contract.OpKV, Resource: "shelf",
			Verbs: []string{"put"}, Key: &key}},
	}
	_, set := Compiled(t, c, "keeper", map[string]any{"kind": "job", "conn": "abcd"})
	if diff := cmp.Diff([]compile.Entry{{Pattern: "$KV.shelf_main.job.*.*.spec", Rows: []string{"KEEP"}}}, set.Pub.Allow); diff != "" {
		t.Errorf("keeper publishes (-want +got):\n%s", diff)
	}
	if set.Sub.Mode != compile.ModeNone {
		t.Errorf("keeper subscribes, got %s, want none: the row excepts it", set.Sub.Mode)
	}
	if _, set := Compiled(t, c, "scanner", map[string]any{"conn": "abcd"}); len(set.Sub.Allow) != 1 {
		t.Errorf("scanner, got %v, want the row of every other profile", set.Sub.Allow)
	}
	topology, _ := c.Topology("")
	in := compile.Input{Values: map[string]any{"space": "main", "kind": "head", "conn": "abcd"}}
	if _, err := compile.NewScope(c, topology, c.Profiles["keeper"], in); err == nil {
		t.Error("keeper of kind head, got no error, want one: the family does not select it")
	}
}

func unreached(c *grantee.Contract, profile *contract.Profile, reached map[string]bool) []string {
	var out []string
	for _, row := range c.Rows {
		if row.In(c.Placed.Name) && !reached[row.ID] && row.Op.Kind != contract.OpShare && row.Holds(profile.Name) &&
			!compile.Idle(c.Contract, profile, row) {
			out = append(out, row.ID)
		}
	}
	return out
}
