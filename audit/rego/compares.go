package rego

import (
	"slices"

	"github.com/open-policy-agent/opa/v1/ast"
)

var principals = ast.InputRootRef.Append(ast.StringTerm("principals"))

// compares reports whether the findings at path may depend on several principals at once. They do not if each rule that adds findings
// loops over the principals at most once, at the top of its body, and nothing that it calls reads them. Anything else counts as comparing.
func compares(c *ast.Compiler, path ast.Ref) bool {
	seen := map[*ast.Rule]bool{}
	var callsReader func(r *ast.Rule) bool
	callsReader = func(r *ast.Rule) bool {
		for node := range c.Graph.Dependencies(r) {
			called := node.(*ast.Rule)
			if seen[called] {
				continue
			}
			seen[called] = true
			if len(readsOfPrincipals(called)) > 0 || callsReader(called) {
				return true
			}
		}
		return false
	}
	return slices.ContainsFunc(c.GetRulesWithPrefix(path), func(r *ast.Rule) bool {
		reads := readsOfPrincipals(r)
		return len(reads) > 1 || len(reads) == 1 && !loops(r, reads[0]) || callsReader(r)
	})
}

// readsOfPrincipals returns the references in a rule that can reach input.principals.
func readsOfPrincipals(r *ast.Rule) (reads []ast.Ref) {
	ast.WalkRefs(r, func(ref ast.Ref) bool {
		if path := ref.ConstantPrefix(); path.HasPrefix(principals) || principals.HasPrefix(path) {
			reads = append(reads, ref)
		}
		return false
	})
	return reads
}

// loops reports whether a compiled rule has the statement "some p in input.principals", and read is its reference.
func loops(r *ast.Rule, read ast.Ref) bool {
	if len(read) != len(principals)+1 || r.Head.RuleKind() != ast.MultiValue {
		return false
	}
	index, isVar := read[len(principals)].Value.(ast.Var)
	uses := 0
	ast.WalkVars(r, func(v ast.Var) bool {
		if v == index {
			uses++
		}
		return false
	})
	return isVar && uses == 1 && slices.ContainsFunc(r.Body, func(e *ast.Expr) bool {
		return e.IsEquality() && !e.Negated && read.Equal(e.Operand(1).Value)
	})
}
