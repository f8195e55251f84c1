//go:build integration

package imports_test

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/tools/go/packages"
)

// TestPlatforms type-checks every package and its tests for each release platform. It works from source, because go vet would first compile
// all dependencies for each platform, which takes minutes.
func TestPlatforms(t *testing.T) {
	for _, system := range []string{"windows", "darwin"} {
		t.Run(system, func(t *testing.T) {
			pkgs, err := packages.Load(&packages.Config{
				Mode: packages.NeedName | packages.NeedFiles | packages.NeedCompiledGoFiles | packages.NeedImports | packages.NeedDeps |
					packages.NeedTypes | packages.NeedSyntax | packages.NeedTypesInfo | packages.NeedTypesSizes,
				Dir:        root(t),
				Env:        append(os.Environ(), "GOOS="+system, "CGO_ENABLED=0"),
				Tests:      true,
				ParseFile:  parseOurs(root(t)),
				BuildFlags: []string{"-tags=" + strings.Join(tierTags, ",")},
			}, "./...")
			if err != nil {
				t.Fatal(err)
			}
			if len(pkgs) < 50 {
				t.Errorf("loaded %d packages, want more", len(pkgs))
			}
			for _, p := range pkgs {
				_, _ = os.ReadDir(p.Dir) // so that Go's test cache sees a new file
				for _, fault := range p.Errors {
					t.Errorf("%s: %v", p.PkgPath, fault)
				}
			}
		})
	}
}

// parseOurs drops the bodies of functions outside dir, whose checking would take most of the time. The generated main of a test
// is no .go file, and stays whole.
func parseOurs(dir string) func(*token.FileSet, string, []byte) (*ast.File, error) {
	return func(fset *token.FileSet, name string, src []byte) (*ast.File, error) {
		f, err := parser.ParseFile(fset, name, src, parser.SkipObjectResolution)
		if err == nil && filepath.Ext(name) == ".go" && !strings.HasPrefix(name, dir+string(filepath.Separator)) {
			for _, d := range f.Decls {
				if fn, ok := d.(*ast.FuncDecl); ok {
					fn.Body = nil
				}
			}
		}
		return f, err
	}
}
