package main

import (
	"go/ast"
	"regexp"
	"strings"
)

// api is the part of the module that outside programs can use.
type api struct {
	module   string
	packages map[string]bool // paths below the module
	types    map[name]bool   // internal types that the public packages expose
}

// api collects the public packages and every internal type reachable from their exported declarations.
func (t *tree) api() api {
	a := api{module: t.module, packages: map[string]bool{}, types: map[name]bool{}}
	var todo []name
	for n := range t.decls {
		if !t.commands[n.pkg] && !internal(n.pkg) && ast.IsExported(n.id) {
			a.packages[n.pkg] = true
			todo = append(todo, n)
		}
	}
	seen := map[name]bool{}
	for len(todo) > 0 {
		n := todo[len(todo)-1]
		todo = todo[:len(todo)-1]
		d := t.decls[n]
		if d == nil || seen[n] {
			continue
		}
		seen[n] = true
		if d.isType && internal(n.pkg) {
			a.types[n] = true
		}
		todo = append(todo, d.uses...)
	}
	return a
}

// internal reports whether only this module can import a package.
func internal(pkg string) bool { return strings.Contains("/"+pkg+"/", "/internal/") }

var (
	changed = regexp.MustCompile(`^- \./([\w/-]+)\.\(?\*?(\w+)`) // "- ./pkg.Type.Field: removed", "- ./pkg.(*Type).Method: …"
	removed = regexp.MustCompile(`^- package (\S+): removed$`)
)

// breaks returns the lines of apidiff's report that concern the api. Unrecognized lines are included.
func (a api) breaks(report string) []string {
	var out []string
	for line := range strings.Lines(report) {
		line = strings.TrimRight(line, "\n")
		if m := changed.FindStringSubmatch(line); m != nil && !a.packages[m[1]] && !a.types[name{m[1], m[2]}] {
			continue
		}
		if m := removed.FindStringSubmatch(line); m != nil && !a.within(strings.TrimPrefix(m[1], a.module+"/")) {
			continue
		}
		if line != "" {
			out = append(out, line)
		}
	}
	return out
}

// within reports whether a package declares any part of the api.
func (a api) within(pkg string) bool {
	for n := range a.types {
		if n.pkg == pkg {
			return true
		}
	}
	return a.packages[pkg]
}
