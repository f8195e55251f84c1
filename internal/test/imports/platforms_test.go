package imports_test

import (
	"os"
	"testing"

	"golang.org/x/tools/go/packages"
)

// TestPlatforms: every package, its tests included, is sound for each system that an archive is made for. Types are checked from source: go
// vet would compile every dependency for each system first, which takes minutes.
func TestPlatforms(t *testing.T) {
	if testing.Short() {
		t.Skip("make platforms runs it")
	}
	for _, system := range []string{"windows", "darwin"} {
		t.Run(system, func(t *testing.T) {
			pkgs, err := packages.Load(&packages.Config{
				Mode: packages.NeedName | packages.NeedFiles | packages.NeedCompiledGoFiles | packages.NeedImports | packages.NeedDeps |
					packages.NeedTypes | packages.NeedSyntax | packages.NeedTypesInfo | packages.NeedTypesSizes,
				Dir:   root(t),
				Env:   append(os.Environ(), "GOOS="+system, "CGO_ENABLED=0"),
				Tests: true,
			}, "./...")
			if err != nil {
				t.Fatal(err)
			}
			if len(pkgs) < 50 {
				t.Errorf("loaded %d packages, want more", len(pkgs))
			}
			for _, p := range pkgs {
				for _, fault := range p.Errors {
					t.Errorf("%s: %v", p.PkgPath, fault)
				}
			}
		})
	}
}
