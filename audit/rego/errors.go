package rego

import (
	"errors"
	"strings"

	"github.com/open-policy-agent/opa/v1/ast"
	"github.com/open-policy-agent/opa/v1/topdown"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// problemsOf converts an error of OPA to problems with positions.
func problemsOf(err error) problem.Problems {
	var list ast.Errors
	var one *ast.Error
	var run *topdown.Error
	switch {
	case errors.As(err, &list):
		var out problem.Problems
		for _, e := range list {
			out = append(out, compileProblem(e))
		}
		return out
	case errors.As(err, &one):
		return problem.Problems{compileProblem(one)}
	case errors.As(err, &run):
		return problem.Problems{{Pos: posOf(run.Location), What: "rule failed: " + oneLine(run.Message),
			Hint: "fix the rule: it checked nothing"}}
	}
	return problem.Problems{{What: "rules: " + oneLine(err.Error())}}
}

func compileProblem(e *ast.Error) *problem.Problem {
	what := oneLine(e.Message)
	if e.Details != nil {
		what = strings.Join(append([]string{what}, trimmed(e.Details.Lines())...), "; ")
	}
	p := &problem.Problem{Pos: posOf(e.Location), What: what}
	switch {
	case strings.HasPrefix(e.Message, "undefined function"):
		p.Hint = "rules are pure: no network, process, clock or randomness; the clock is input.now"
	case strings.HasPrefix(e.Message, "undefined ref: input"):
		p.Hint = "cotalctl explain rego describes the input; cotalctl audit --print-input shows one"
	}
	return p
}

func trimmed(lines []string) (out []string) {
	for _, l := range lines {
		if l = strings.TrimSpace(l); l != "" && strings.Trim(l, "^") != "" {
			out = append(out, l)
		}
	}
	return out
}

func oneLine(s string) string { return strings.Join(strings.Fields(s), " ") }
