package compile_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

func TestForms(t *testing.T) {
	t.Parallel()
	c := embedded(t)
	e := compile.NewEvaluator(c, c.Topologies[0])
	each := []contract.Each{{As: "c", Path: []string{"capabilities"}}, {As: "t", Path: []string{"c", "targets"}}}
	for _, tt := range []struct{ text, space, cases, want string }{
		{"{P}.{cT}", "main", "", "cotal.main.<owner>.<actor>.<uid>"},
		{"{P}.x_{c.endpoint}", "", "", "cotal.<space>.x_<c.endpoint>"},
		{"a.{t...}.z", "main", "none ledger owner", "a.ledger.<t.tOwner>.z a.z a.owner.<owner>.z"},
		{"{t...}.{t...}", "main", "any self", "any.*.any.* any.*.self self.any.* self.self"},
		{"{t}.{t.tOwner}", "main", "ledger handle", "<t>.<t.tOwner>"},
		{"a.{t...}", "main", "", ""},
		{"{t.tOwner}", "main", "self", `{t} has no field "tOwner"`},
		{"{c}", "main", "", "placeholder {c} is a record: name one of its fields"},
		{"{capabilities}", "main", "", "placeholder {capabilities} is a list: iterate it with each"},
		{"{other}", "main", "", "placeholder {other} is not declared"},
	} {
		when := []contract.Cond{{Path: []string{"t"}, Kind: contract.CondIn, Values: strings.Fields(tt.cases)}}
		forms, err := e.Forms(compile.Site{Profile: c.Profiles["agent"], Space: tt.space, Each: each, When: when}, parsed(t, tt.text))
		got := make([]string, len(forms))
		for i, form := range forms {
			for _, seg := range form {
				if got[i] += seg.Text; seg.Name != "" {
					got[i] += "<" + seg.Name + ">"
				}
			}
		}
		if err != nil {
			got = append(got, err.Error())
		}
		if diff := cmp.Diff(tt.want, strings.Join(got, " ")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.text, diff)
		}
	}
}
