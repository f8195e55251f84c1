package rego

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

func engineWith(t *testing.T, rule string) *Engine {
	t.Helper()
	e, err := New(t.Context(), Config{Dirs: []string{rulesDir(t, map[string]string{"r.rego": header + rule})}})
	if err != nil {
		t.Fatal(err)
	}
	return e
}

// perPrincipal returns a rule that reports each principal p for which a condition holds.
func perPrincipal(condition string) string {
	return "findings contains {\"principal\": p.id, \"message\": \"m\"} if {\nsome p in input.principals\n" + condition + "\n}\n"
}

func TestCompares(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		rule string
		want bool
	}{
		"one loop":                {perPrincipal(`p.name == "a"`), false},
		"a loop in each rule":     {perPrincipal(`p.name == "a"`) + perPrincipal(`p.name == "b"`), false},
		"a function of one":       {perPrincipal("bad(p)") + `bad(p) if p.name == "a"`, false},
		"the library":             {perPrincipal("some e in data.audit.lib.allows(p.sub)\ndata.audit.lib.subscribes(p, e, \"a.>\", [])"), false},
		"another part of input":   {perPrincipal("input.now > 0"), false},
		"no principals":           {"findings contains row.id if some row in input.contract.rows", false},
		"a helper without caller": {perPrincipal("true") + "n := count(input.principals)", false},
		"two loops":               {perPrincipal("some q in input.principals\nq.name == p.name"), true},
		"a count":                 {"findings contains 1 if count(input.principals) > 1", true},
		"every":                   {`findings contains 1 if every p in input.principals { p.name != "a" }`, true},
		"a comprehension":         {"findings contains n if n := count([p | some p in input.principals])", true},
		"a fixed index":           {"findings contains p.name if p := input.principals[0]", true},
		"a used index":            {"findings contains p.name if {\nsome i, p in input.principals\ni > 200\n}", true},
		"a helper":                {perPrincipal("n > 1") + "n := count(input.principals)", true},
		"a helper's helper":       {perPrincipal("not twin(p)") + "twin(p) if p.name in names\nnames contains q.name if some q in input.principals", true},
		"a helper's else":         {perPrincipal("n > 1") + "n := 0 if { input.now == 1 } else := count(input.principals)", true},
		"an import":               {"import input.principals as users\n" + perPrincipal("count(users) > 1"), true},
		"a copy of input":         {perPrincipal("doc := input\ncount(doc.principals) > 1"), true},
		"input as an argument":    {perPrincipal(`count(object.get(input, "principals", [])) > 1`), true},
		"a variable key":          {perPrincipal("key := \"principals\"\ncount(input[key]) > 1"), true},
		"only the second rule":    {perPrincipal("true") + perPrincipal("count(input.principals) > 1"), true},
		"a complete rule":         {"findings := [p.name] if some p in input.principals", true},
	} {
		t.Run(name, func(t *testing.T) {
			if got := engineWith(t, tt.rule).Rules()[0].Compares; got != tt.want {
				t.Errorf("got %t, want %t for\n%s", got, tt.want, tt.rule)
			}
		})
	}
}

// batches records how many principals each input has.
type batches struct {
	*Engine
	sizes []int
}

func (b *batches) Judge(in *audit.Input) ([]audit.RuleFinding, error) {
	b.sizes = append(b.sizes, len(in.Principals))
	return b.Engine.Judge(in)
}

// numberedSets writes n compiled sets, in which a word is followed by their number.
func numberedSets(t *testing.T, n int, word string) []string {
	files := map[string]string{}
	for i := range n {
		files[fmt.Sprintf("%03d.json", i)] = strings.NewReplacer(word, fmt.Sprint(word, i), `"app"`, `"tiny"`).Replace(string(set()))
	}
	return []string{rulesDir(t, files)}
}

func ruleFindings(r *audit.Report, text func(audit.Finding) string) (found []string) {
	for _, f := range r.Findings {
		if f.Code == "R001" {
			found = append(found, text(f))
		}
	}
	return found
}

func TestComparingRuleSeesAllCredentials(t *testing.T) {
	t.Parallel()
	paths := numberedSets(t, 130, "worker")
	for condition, sizes := range map[string][]int{"true": {128, 2}, "some q in input.principals\nq.name == \"worker0\"": {130}} {
		rules := &batches{Engine: engineWith(t, perPrincipal("p.name == \"worker129\"\n"+condition))}
		found := ruleFindings(must.Get(audit.Paths(audit.Config{Rules: rules}, paths)), func(f audit.Finding) string { return f.Subject })
		if diff := cmp.Diff([]any{sizes, []string{"worker129"}}, []any{rules.sizes, found}); diff != "" {
			t.Errorf("%s: batches and findings (-want +got):\n%s", condition, diff)
		}
	}
}

func TestComparingRuleIsRefusedTooManySpaces(t *testing.T) {
	t.Parallel()
	c := must.Get(matrix.LoadDir("../../testdata/tiny"))
	for _, tt := range []struct {
		condition string
		spaces    int
		refused   bool
	}{
		{"count(input.principals) > 0", grantee.MaxCachedSpaces, false},
		{"count(input.principals) > 0", grantee.MaxCachedSpaces + 1, true},
		{"true", grantee.MaxCachedSpaces + 1, false},
	} {
		_, err := audit.Paths(audit.Config{Contract: c, Rules: engineWith(t, perPrincipal(tt.condition))}, numberedSets(t, tt.spaces, "main"))
		if (err != nil) != tt.refused || tt.refused && !strings.Contains(err.Error(), "no rule was run: rule R001 compares users") {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}

// The rules are the contract's own. They run in both topologies, and a finding is reported once.
func TestFindingOnADeclaration(t *testing.T) {
	t.Parallel()
	c := must.Get(matrix.LoadDir("../../testdata/tiny"))
	for _, tt := range []struct {
		keys, subject string
		at            problem.Pos
		err           string
	}{
		{keys: `"store": "LOG"`, subject: "LOG", at: c.Resources["LOG"].Pos},
		{keys: `"consumer": "logD"`, subject: "logD", at: c.Consumers["logD"].Pos},
		{keys: `"profile": "reader"`, subject: "reader", at: c.Profiles["reader"].Pos},
		{keys: `"store": "reader"`, err: `the contract does not declare "reader"`},
		{keys: `"store": "LOG", "profile": "reader"`, err: "only one of principal, row, store, consumer and profile can be used"},
		{keys: `"store": "LOG", "entry": "a"`, err: `entry "a" can be used only with principal`},
	} {
		c.Rules = map[string]string{"tiny/rules/r.rego": header + `findings contains {"message": "m", "severity": "error", ` + tt.keys + "}"}
		r, err := audit.Contract(audit.Config{Contract: c, Rules: must.Get(New(t.Context(), Config{Contract: c}))})
		if err != nil || tt.err != "" {
			if tt.err == "" || !strings.Contains(fmt.Sprint(err), tt.err) {
				t.Errorf("%s: got the error %v, want %q", tt.keys, err, tt.err)
			}
			continue
		}
		got := ruleFindings(r, func(f audit.Finding) string { return fmt.Sprintln(f.Subject, f.File, f.Line, f.Guard) })
		if diff := cmp.Diff([]string{fmt.Sprintln(tt.subject, tt.at.File, tt.at.Line, "tiny/rules/r.rego:9")}, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.keys, diff)
		}
	}
}

// The rules of a contract must not hide that a named directory has none.
func TestDirectoryWithoutFindingsBesideAContract(t *testing.T) {
	t.Parallel()
	c := must.Get(matrix.LoadDir("../../testdata/tiny"))
	c.Rules = map[string]string{"tiny/rules/r.rego": strings.NewReplacer("R001", "R002", "mine", "theirs").Replace(header) + perPrincipal("true")}
	for text, refused := range map[string]bool{"package mine\n\nx := 1\n": true, header + perPrincipal("true"): false} {
		_, err := New(t.Context(), Config{Contract: c, Dirs: []string{rulesDir(t, map[string]string{"r.rego": text})}})
		if (err != nil) != refused || refused && !strings.Contains(err.Error(), "no package with findings") {
			t.Errorf("got %v for\n%s", err, text)
		}
	}
}
