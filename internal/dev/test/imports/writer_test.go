//go:build integration

package imports_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

const (
	keyPackage    = "internal/core/keydir"
	writerPackage = "internal/core/accounts"
)

// function is what a function of the product mentions.
type function struct {
	file, name  string
	uses, calls []string // names
	texts       []string // string literals
	natsGo      bool     // its file imports the client library
}

// productFunctions parses the product. The declarations outside of functions count as one without a name.
func productFunctions(t *testing.T) (all []function) {
	tree := os.DirFS(root(t))
	must.OK(fs.WalkDir(tree, ".", func(name string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() && name != "." && (d.Name()[0] == '.' || forTests(name) ||
			slices.Contains([]string{"bin", "testdata", "node_modules"}, d.Name())) {
			return fs.SkipDir
		}
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		file := must.Get(parser.ParseFile(token.NewFileSet(), name, must.Get(fs.ReadFile(tree, name)), parser.SkipObjectResolution))
		client := slices.ContainsFunc(file.Imports, func(i *ast.ImportSpec) bool { return i.Path.Value == `"`+natsGo+`"` })
		for _, decl := range file.Decls {
			f := function{file: name, natsGo: client}
			var body ast.Node = decl
			if fn, ok := decl.(*ast.FuncDecl); ok && fn.Body != nil {
				f.name, body = fn.Name.Name, fn.Body
			}
			ast.Inspect(body, f.note)
			all = append(all, f)
		}
		return nil
	}))
	return all
}

func (f *function) note(n ast.Node) bool {
	switch n := n.(type) {
	case *ast.SelectorExpr:
		f.uses = append(f.uses, n.Sel.Name)
	case *ast.CallExpr:
		switch called := n.Fun.(type) {
		case *ast.Ident:
			f.calls = append(f.calls, called.Name)
		case *ast.SelectorExpr:
			// The space has a Shut without arguments, and a function RotateOperator.
			if len(n.Args) > 0 && types.ExprString(called.X) != "space" {
				f.calls = append(f.calls, called.Sel.Name)
			}
		}
	case *ast.BasicLit:
		f.texts = append(f.texts, n.Value)
	}
	return true
}

// signers returns the functions of keydir that lead to the operator's signature on an account. Making a directory does not count, because no
// server has its system account yet. Nor does shrink, which only makes a stored JWT readable.
func signers(all []function) map[string]bool {
	found := map[string]bool{"signAccount": true, "sealAsOperator": true, "SealAccount": true, "signAll": true}
	for grown := true; grown; {
		grown = false
		for _, f := range all {
			if path.Dir(f.file) == keyPackage && f.name != "" && f.name != "shrink" && !found[f.name] && slices.ContainsFunc(f.calls, func(u string) bool { return found[u] }) {
				found[f.name], grown = true, true
			}
		}
	}
	return found
}

// TestOneWriter holds that one package signs accounts, and one function pushes them (docs/design/keys.md#one-writer).
func TestOneWriter(t *testing.T) {
	t.Parallel()
	all := productFunctions(t)
	signing := signers(all)
	got := map[string][]string{}
	for _, f := range all {
		uses := func(name string) bool { return slices.Contains(f.uses, name) }
		dir := path.Dir(f.file)
		signs := slices.ContainsFunc(f.calls, func(name string) bool { return signing[name] && ast.IsExported(name) }) ||
			uses("Encode") && (uses("AccountClaims") || uses("NewAccountClaims") || uses("DecodeAccountClaims"))
		if signs && dir != keyPackage {
			got["signs"] = sorted.Set(got["signs"], []string{dir})
		}
		subject := slices.ContainsFunc(f.texts, func(text string) bool { return strings.Contains(text, "CLAIMS.UPDATE") })
		if f.name != "" && uses("PushAccount") || subject && (f.natsGo || dir == writerPackage) || uses("UpdateAccountClaims") {
			got["pushes"] = sorted.Set(got["pushes"], []string{f.file})
		}
	}
	if !signing["EnsureAccount"] || !signing["DenyOnly"] || !signing["RotateOperator"] {
		t.Errorf("the search has missed functions that sign; it found %v", sorted.Keys(signing))
	}
	want := map[string][]string{"signs": {writerPackage}, "pushes": {writerPackage + "/push.go"}}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("change an account through accounts.Writer (-want +got):\n%s", diff)
	}
}
