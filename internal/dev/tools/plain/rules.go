package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
)

type finding struct {
	lines
	text string
}

const (
	hiddenInIf   = "the first statement of this if has nothing to do with its condition; put it on a line of its own"
	severalCalls = "this parallel assignment has several calls; write one assignment for each"
)

// check applies the rules to a file. source is as for [parser.ParseFile].
func check(name string, source any) (found []finding, err error) {
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, name, source, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	add := func(from, to token.Pos, text string) {
		found = append(found, finding{lines{positions.Position(from).Line, positions.Position(to).Line}, text})
	}
	for node := range ast.Preorder(file) {
		switch n := node.(type) {
		case *ast.IfStmt:
			if n.Init != nil && !prepares(n.Init, n.Cond) {
				add(n.Pos(), n.Cond.End(), hiddenInIf)
			}
		case *ast.AssignStmt:
			if calling(n.Rhs) > 1 {
				add(n.Pos(), n.End(), severalCalls)
			}
		case *ast.ValueSpec:
			if calling(n.Values) > 1 {
				add(n.Pos(), n.End(), severalCalls)
			}
		}
	}
	return found, nil
}

// prepares reports whether a condition reads something that a statement assigns. A call without a result never counts, because the reader
// cannot see what it changes.
func prepares(statement ast.Stmt, condition ast.Expr) bool {
	var targets []ast.Expr
	switch s := statement.(type) {
	case *ast.AssignStmt:
		targets = s.Lhs
	case *ast.IncDecStmt:
		targets = []ast.Expr{s.X}
	}
	return slices.ContainsFunc(targets, func(target ast.Expr) bool {
		if element, ok := target.(*ast.IndexExpr); ok {
			target = element.X
		}
		return reads(condition, types.ExprString(target))
	})
}

func reads(in ast.Expr, variable string) (found bool) {
	ast.Inspect(in, func(node ast.Node) bool {
		if e, ok := node.(ast.Expr); ok && types.ExprString(e) == variable {
			found = true
		}
		if selector, ok := node.(*ast.SelectorExpr); ok { // the name of a field is no variable
			found = found || reads(selector.X, variable)
			return false
		}
		return !found
	})
	return found
}

// calling counts the values that have a call.
func calling(values []ast.Expr) (count int) {
	for _, value := range values {
		calls := false
		ast.Inspect(value, func(node ast.Node) bool {
			if call, ok := node.(*ast.CallExpr); ok && !converts(call.Fun) {
				calls = true
			}
			_, later := node.(*ast.FuncLit)
			return !later
		})
		if calls {
			count++
		}
	}
	return count
}

// converts reports whether a call is plainly a conversion, such as string(b) or []byte(s).
func converts(called ast.Expr) bool {
	switch f := ast.Unparen(called).(type) {
	case *ast.ArrayType, *ast.MapType:
		return true
	case *ast.Ident:
		_, isType := types.Universe.Lookup(f.Name).(*types.TypeName)
		return isType
	}
	return false
}
