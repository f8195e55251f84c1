package rego

import (
	"context"
	"fmt"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	oparego "github.com/open-policy-agent/opa/v1/rego"
	"github.com/open-policy-agent/opa/v1/storage/inmem"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// TestResult is the outcome of one test of a rule.
type TestResult struct {
	Name string // package and rule
	Pos  problem.Pos
	Pass bool
}

// Test runs the rules named test_… in the *_test.rego files of dirs, like "opa test" but with the subject builtins.
// It returns an error if a rule cannot be compiled or run, or if there is no test.
func Test(ctx context.Context, dirs []string) ([]TestResult, error) {
	results, err := TestAll(ctx, Config{Dirs: dirs})
	if err == nil && len(results) == 0 {
		err = problem.Problems{{What: "the rules in " + strings.Join(dirs, ", ") + " have no test",
			Hint: fmt.Sprintf("write rules named test_… in a file that ends in %s", testSuffix)}}
	}
	return results, err
}

// TestAll is like [Test], also for the rules of a contract. Rules without tests are not an error.
func TestAll(ctx context.Context, cfg Config) ([]TestResult, error) {
	s, err := load(cfg, true)
	if err != nil {
		return nil, err
	}
	store := inmem.NewFromObject(s.data)
	compiler, err := s.compile(ctx, store)
	if err != nil {
		return nil, err
	}
	_, probs := s.describe()
	var out []TestResult
	for _, file := range sorted.Keys(s.modules) {
		m := s.modules[file]
		seen := map[string]bool{}
		for _, r := range m.Rules {
			name := string(r.Head.Name)
			if !strings.HasSuffix(file, testSuffix) || !strings.HasPrefix(name, "test_") || seen[name] {
				continue
			}
			seen[name] = true
			query, err := prepare(ctx, compiler, store, m.Package.Path.Append(ast.StringTerm(name)))
			if err != nil {
				probs = append(probs, problemsOf(err)...)
				continue
			}
			pass, err := passes(ctx, query)
			if err != nil {
				probs = append(probs, problemsOf(err)...)
				continue
			}
			out = append(out, TestResult{packageName(m) + "." + name, posOf(r.Location), pass})
		}
	}
	return out, probs.Err()
}

// passes reports whether a test evaluates to true. Undefined and any other value fail.
func passes(ctx context.Context, query oparego.PreparedEvalQuery) (bool, error) {
	set, err := query.Eval(ctx)
	if err != nil {
		return false, err
	}
	return len(set) == 1 && set[0].Expressions[0].Value == true, nil
}
