package main

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/mod/modfile"
)

// name is a declaration of a package, by the package's path below the module.
type name struct{ pkg, id string }

// decl is a declaration and the names that it exposes.
type decl struct {
	isType bool
	uses   []name
}

// tree holds the declarations of a module, for all operating systems.
type tree struct {
	module   string
	decls    map[name]*decl
	commands map[string]bool // packages that no program can import
}

// parseTree reads a module's source, without its tests and the modules below it.
func parseTree(fsys fs.FS) (*tree, error) {
	data, err := fs.ReadFile(fsys, "go.mod")
	if err != nil {
		return nil, err
	}
	t := &tree{module: modfile.ModulePath(data), decls: map[name]*decl{}, commands: map[string]bool{}}
	if t.module == "" {
		return nil, errors.New("go.mod names no module")
	}
	return t, fs.WalkDir(fsys, ".", func(file string, e fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case e.IsDir() && file != "." && skipped(fsys, file):
			return fs.SkipDir
		case e.IsDir() || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go"):
			return nil
		}
		src, err := fs.ReadFile(fsys, file)
		if err != nil {
			return err
		}
		f, err := parser.ParseFile(token.NewFileSet(), file, src, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		t.add(path.Dir(file), f)
		return nil
	})
}

func skipped(fsys fs.FS, dir string) bool {
	_, err := fs.Stat(fsys, path.Join(dir, "go.mod"))
	base := path.Base(dir)
	return err == nil || base == "testdata" || strings.HasPrefix(base, ".") || strings.HasPrefix(base, "_")
}

// add records the declarations of one file.
func (t *tree) add(pkg string, f *ast.File) {
	if f.Name.Name == "main" {
		t.commands[pkg] = true
	}
	r := reader{pkg: pkg, imports: map[string]string{}}
	for _, spec := range f.Imports {
		imported, err := strconv.Unquote(spec.Path.Value)
		below, own := strings.CutPrefix(imported, t.module+"/")
		if err != nil || !own {
			continue
		}
		r.imports[path.Base(below)] = below
		if spec.Name != nil {
			r.imports[spec.Name.Name] = below
		}
	}
	for _, d := range f.Decls {
		switch d := d.(type) {
		case *ast.FuncDecl:
			t.addFunc(&r, d)
		case *ast.GenDecl:
			for _, spec := range d.Specs {
				t.addSpec(&r, spec)
			}
		}
	}
}

// addFunc records a function. The signature of an exported method is added to its receiver type.
func (t *tree) addFunc(r *reader, d *ast.FuncDecl) {
	id := d.Name.Name
	if d.Recv != nil {
		if !ast.IsExported(id) {
			return
		}
		if receiver := r.names(d.Recv.List[0].Type); len(receiver) > 0 {
			id = receiver[0].id
		}
	}
	t.use(name{r.pkg, id}, r.names(d.Type))
}

func (t *tree) addSpec(r *reader, spec ast.Spec) {
	switch s := spec.(type) {
	case *ast.TypeSpec:
		t.use(name{r.pkg, s.Name.Name}, r.names(s.Type)).isType = true
	case *ast.ValueSpec:
		var uses []name
		if s.Type != nil {
			uses = r.names(s.Type)
		} else {
			for _, v := range s.Values { // the value determines the type
				uses = append(uses, r.names(v)...)
			}
		}
		for _, id := range s.Names {
			t.use(name{r.pkg, id.Name}, uses)
		}
	}
}

func (t *tree) use(n name, uses []name) *decl {
	if t.decls[n] == nil {
		t.decls[n] = &decl{}
	}
	t.decls[n].uses = append(t.decls[n].uses, uses...)
	return t.decls[n]
}

// reader finds the names in a type or value of one file.
type reader struct {
	pkg     string
	imports map[string]string // this module's packages by their name in the file
}

// names returns the names that an expression exposes, skipping unexported fields and function bodies.
func (r *reader) names(e ast.Node) []name {
	var out []name
	ast.Inspect(e, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.StructType:
			for _, f := range n.Fields.List {
				if len(f.Names) == 0 || slices.ContainsFunc(f.Names, (*ast.Ident).IsExported) {
					out = append(out, r.names(f.Type)...)
				}
			}
			return false
		case *ast.Field: // a parameter, result or method: only its type counts
			out = append(out, r.names(n.Type)...)
			return false
		case *ast.BlockStmt:
			return false
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok && r.imports[x.Name] != "" {
				out = append(out, name{r.imports[x.Name], n.Sel.Name})
			}
			return false
		case *ast.Ident:
			out = append(out, name{r.pkg, n.Name})
		}
		return true
	})
	return out
}
