package learn

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

// The login decides which user is tightened. The name of the program counts only for a client that has not logged in.
func TestProgramNamedLikeAUser(t *testing.T) {
	const policy = "policy: shop\nprofiles:\n  billing:\n    as_found: {}\n  ops:\n    as_found: {}\n" +
		"users:\n  billing: {billing: {login: bill}}\n  ops: {ops: {login: ops}}\n"
	type outcome struct{ Learned, Tightened, StillFound []string }
	both := []string{"billing", "ops"}
	for name, tc := range map[string]struct {
		login string
		want  outcome
	}{
		"its own login":          {"bill", outcome{[]string{"billing"}, []string{"billing"}, []string{"ops"}}},
		"no login":               {"", outcome{[]string{"billing"}, []string{"billing"}, []string{"ops"}}},
		"another user's login":   {"ops", outcome{[]string{"ops"}, []string{"ops"}, []string{"billing"}}},
		"an unlisted login":      {"eve", outcome{[]string{"eve"}, nil, both}},
		"a login like a profile": {"billing", outcome{[]string{"billing-other"}, nil, both}},
	} {
		t.Run(name, func(t *testing.T) {
			j := must.Get(NewJudge(must.Get(Open(policyfiles.Parse("p.yaml", []byte(policy)))), Role{Profile: "billing", Guessed: true}))
			rec := record.New(record.Options{Observe: j.Observe})
			rec.Connect(record.Client{Name: "billing", User: tc.login}).Pub("news", "", nil)
			result := must.Get(j.Learn(t.Context(), rec.Seen(), Options{Tighten: true}))
			got := outcome{Tightened: result.Tightened}
			for _, p := range result.Profiles {
				got.Learned = append(got.Learned, p.Name)
			}
			for _, f := range contract.AsFound(must.Get(Open(result.Files)).Contract) {
				got.StillFound = append(got.StillFound, f.Profile)
			}
			if diff := cmp.Diff(tc.want, got); diff != "" {
				t.Errorf("%s\n%s", diff, policyfiles.Text(result.Files))
			}
		})
	}
}
