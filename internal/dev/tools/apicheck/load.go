package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"strings"

	"golang.org/x/tools/go/packages"
)

// internalPath is the path that every internal package gets here. apidiff takes two types of other packages for the same if their names
// and paths are equal, so with one path for all, a type that has moved is still the same type.
const internalPath = "internal"

// api is the packages of a module that other modules can import, by their paths.
type api map[string]*types.Package

// load checks the types of the module in dir from its source. It skips the bodies of functions, and compiles nothing.
func load(dir string) (api, error) {
	listed, err := packages.Load(&packages.Config{
		Mode: packages.NeedName | packages.NeedFiles | packages.NeedImports | packages.NeedDeps | packages.NeedModule,
		Dir:  dir,
		Env:  append(os.Environ(), "CGO_ENABLED=0"),
	}, "./...")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", dir, err)
	}
	l := loader{fset: token.NewFileSet(), checked: map[string]*types.Package{"unsafe": types.Unsafe}}
	public := api{}
	for _, p := range listed {
		if p.Name == "main" || isInternal(p) || len(p.GoFiles) == 0 {
			continue
		}
		if public[p.PkgPath], err = l.check(p); err != nil {
			return nil, err
		}
	}
	if len(public) == 0 {
		return nil, fmt.Errorf("%s has no package that a program can import", dir)
	}
	return public, nil
}

func isInternal(p *packages.Package) bool {
	return p.Module != nil && p.Module.Main && strings.Contains(p.PkgPath+"/", "/internal/")
}

type loader struct {
	fset    *token.FileSet
	checked map[string]*types.Package // by the real path
}

func (l loader) check(p *packages.Package) (*types.Package, error) {
	if done := l.checked[p.PkgPath]; done != nil {
		return done, nil
	}
	if len(p.Errors) > 0 {
		return nil, p.Errors[0]
	}
	var files []*ast.File
	for _, name := range p.GoFiles {
		f, err := parser.ParseFile(l.fset, name, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, f)
	}
	path := p.PkgPath
	if isInternal(p) {
		path = internalPath
	}
	imports := importer(func(path string) (*types.Package, error) { return l.check(p.Imports[path]) })
	checked, err := (&types.Config{Importer: imports, IgnoreFuncBodies: true}).Check(path, l.fset, files, nil)
	if err != nil {
		return nil, err
	}
	l.checked[p.PkgPath] = checked
	return checked, nil
}

type importer func(path string) (*types.Package, error)

func (f importer) Import(path string) (*types.Package, error) { return f(path) }
