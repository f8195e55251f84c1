package main

import (
	"fmt"
	"go/types"
	"maps"
	"path"
	"slices"
)

// core are the packages that programs are meant to use, by their paths below the module.
var core = []string{"audit", "compile", "doctor", "matrix", "profiles", "spaces"}

// unnamed returns the internal types that the core mentions in a signature, a field or a constant, and for which none of its packages has an
// alias. A program could hold a value of such a type, but not declare a variable or a parameter for it.
func unnamed(current api) (lines []string) {
	var packages []*types.Package
	aliased := map[*types.TypeName]bool{}
	for _, p := range slices.Sorted(maps.Keys(current)) {
		if slices.Contains(core, path.Base(p)) && path.Base(path.Dir(p)) == "cotalctl" {
			packages = append(packages, current[p])
		}
	}
	for _, o := range exported(packages) {
		if named, ok := types.Unalias(o.Type()).(*types.Named); ok && isType(o) {
			aliased[named.Obj()] = true
		}
	}
	for _, o := range exported(packages) {
		mentions(o, func(t *types.TypeName) {
			if t.Pkg() != nil && t.Pkg().Path() == internalPath && !aliased[t] {
				aliased[t] = true // report it once
				lines = append(lines, fmt.Sprintf("%s.%s mentions %s.%s, which a program cannot name", o.Pkg().Name(), o.Name(), t.Pkg().Name(), t.Name()))
			}
		})
	}
	return lines
}

func exported(packages []*types.Package) (all []types.Object) {
	for _, p := range packages {
		for _, name := range p.Scope().Names() {
			if o := p.Scope().Lookup(name); o.Exported() {
				all = append(all, o)
			}
		}
	}
	return all
}

func isType(o types.Object) bool {
	_, ok := o.(*types.TypeName)
	return ok
}

// mentions visits the named types in a declaration. For a type of the package itself, those are in its exported fields and methods.
func mentions(o types.Object, visit func(*types.TypeName)) {
	named, ok := o.Type().(*types.Named)
	if !ok || !isType(o) {
		walk(o.Type(), visit)
		return
	}
	walk(named.Underlying(), visit)
	for method := range named.Methods() {
		if method.Exported() {
			walk(method.Type(), visit)
		}
	}
}

func walk(t types.Type, visit func(*types.TypeName)) {
	switch t := types.Unalias(t).(type) {
	case *types.Named:
		visit(t.Obj())
		for argument := range t.TypeArgs().Types() {
			walk(argument, visit)
		}
	case *types.Map:
		walk(t.Key(), visit)
		walk(t.Elem(), visit)
	case interface{ Elem() types.Type }: // pointer, slice, array or channel
		walk(t.Elem(), visit)
	case *types.Signature:
		for _, v := range slices.Concat(slices.Collect(t.Params().Variables()), slices.Collect(t.Results().Variables())) {
			walk(v.Type(), visit)
		}
	case *types.Struct:
		for field := range t.Fields() {
			if field.Exported() {
				walk(field.Type(), visit)
			}
		}
	case *types.Interface:
		for method := range t.Methods() {
			walk(method.Type(), visit)
		}
	}
}
