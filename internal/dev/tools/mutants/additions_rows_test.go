//go:build mutants

package main

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// conditionalRows lets each profile publish in a family that is for nobody: in one topology, or under one condition. Only the family's
// owners can kill such a mutant, so the audit must have compiled the row. Many profiles have the same parameters, and only with SLOW=1
// is a condition repeated for each of them, and is every kind tried in every loop.
func (g *generator) conditionalRows() (batches [][]*addition) {
	slow := os.Getenv("SLOW") == "1"
	rowsPerProfile := 50 // in one audit; with more, each sample is slower to compile
	if slow {
		rowsPerProfile = 5 // the sample for one row less often reaches another by chance
	}
	var inSpace []*addition // apart, because another space repeats the whole audit
	tried := map[string]bool{}
	for _, p := range g.written() {
		count := 0
		add := func(class string, fields ...string) {
			batch := count / rowsPerProfile
			count++
			if batch == len(batches) {
				batches = append(batches, nil)
			}
			batches[batch] = g.appendForbidden(batches[batch], class, p, fields...)
		}
		inSpace = g.appendForbidden(inSpace, "row-when-space", p, "when: {"+g.Space+": prod}")
		conditions := g.conditionsOf(p)
		for _, c := range conditions {
			key := fmt.Sprint(c)
			if len(c.each) > 0 && (c.kind == "in" || c.kind == "any") { // "equal" is tried on the same fields
				key = fmt.Sprint(c.kind, len(c.each))
			}
			if !tried[key] || slow {
				tried[key] = true
				add("row-when-"+c.kind, c.fields()...)
			}
		}
		for _, t := range g.Topologies {
			add("row-in-topology", "topologies: ["+t.Name+"]")
			add("row-in-topology", append(conditions[len(conditions)-1].fields(), "topologies: ["+t.Name+"]")...)
		}
	}
	return append(batches, inSpace)
}

// appendForbidden adds a row to a batch, whose first mutant also declares the family.
func (g *generator) appendForbidden(batch []*addition, class string, p *contract.Profile, fields ...string) []*addition {
	a := g.begin()
	if len(batch) == 0 {
		a.declare("families", "forbidden", `subjects: ["{P}.forbidden.>"]`, "write: []")
	}
	row := a.row(p.Name, append(fields, `publish: "{P}.forbidden.`+a.id+`"`)...)
	return append(batch, a.mutant(class, row, errorOf("OWN-FORBIDDEN")))
}

// unusual is the number of a sample text that the audit does not try by itself.
const unusual = 17

// condition is the loops and tests of a row. Some valid parameters meet it.
type condition struct {
	kind       string
	each, when []string
}

func (c condition) and(kind, path, test string) condition {
	return condition{kind, c.each, append(slices.Clip(c.when), path+": "+test)}
}

func (c condition) fields() []string {
	fields := []string{"when: {" + strings.Join(c.when, ", ") + "}"}
	if len(c.each) > 0 {
		fields = append(fields, "each: ["+strings.Join(c.each, ", ")+"]")
	}
	return fields
}

// conditionsOf returns each kind of condition on each parameter, derived name and record field of a profile.
func (g *generator) conditionsOf(p *contract.Profile) (all []condition) {
	if p.Family != nil {
		for _, s := range compile.Samples(g.Contract, p, "main", 0) {
			all = append(all, condition{}.and("equal", p.Family.Param, fmt.Sprint(s.Input.Values[p.Family.Param])))
		}
	}
	for _, d := range p.Derive {
		all = append(all, onDerived(p, d)...)
	}
	params := slice.Filter(p.Params, func(f *contract.Param) bool {
		return f.Name != g.Space && (p.Family == nil || f.Name != p.Family.Param)
	})
	return append(all, g.onFields(condition{}, "", params)...)
}

// onDerived compares a derived name with a text, if all its placeholders are parameters with a grammar.
func onDerived(p *contract.Profile, d contract.Derive) []condition {
	given, text := condition{}, d.Text.Source
	for _, path := range d.Text.Paths() {
		t := p.TypeOf(path[0])
		if t == nil || t.Kind != contract.TypeScalar {
			return nil
		}
		given = given.and("", path[0], "present")
		text = strings.ReplaceAll(text, "{"+path[0]+"}", compile.SampleText(t.Grammar, unusual-1))
	}
	return []condition{given.and("derived", d.Name, strconv.Quote(text))}
}

func (g *generator) onFields(outer condition, prefix string, fields []*contract.Param) (all []condition) {
	for _, f := range fields {
		path := prefix + f.Name
		alwaysEmpty := f.Type.Kind == contract.TypeList && f.Type.Elem.Kind == contract.TypeMember && len(g.valuesOf(f.Type.Elem, 0)) == 0
		if !alwaysEmpty {
			all = append(all, outer.and("present", path, "present"))
		}
		if f.Optional && f.Default == nil {
			all = append(all, outer.and("absent", path, "absent"))
		}
		all = append(all, g.onValue(outer, path, f.Type)...)
	}
	return all
}

func (g *generator) onValue(outer condition, path string, t *contract.Type) (all []condition) {
	if t.Kind == contract.TypeList {
		return g.onList(outer, path, t.Elem)
	}
	for _, value := range g.valuesOf(t, 0) {
		all = append(all, outer.and("equal", path, value))
	}
	if values := g.valuesOf(t, 1); len(values) > 0 && t.Kind != contract.TypeBool {
		all = append(all, outer.and("in", path, "{in: ["+strings.Join(values[len(values)/2:], ", ")+"]}"))
	}
	if t.Kind == contract.TypeRecord {
		all = append(all, g.onFields(outer, path+".", t.Record.Fields)...)
		for _, name := range sorted.Keys(t.Record.Cases) {
			all = append(all, g.onFields(outer.and("", path, name), path+".", t.Record.Cases[name])...)
		}
	}
	return all
}

func (g *generator) onList(outer condition, path string, element *contract.Type) (all []condition) {
	for _, value := range g.valuesOf(element, 2) {
		all = append(all, outer.and("has", path, "{has: "+value+"}"))
	}
	if element.Kind == contract.TypeRecord {
		for _, inner := range g.onFields(condition{}, "", element.Record.Fields) {
			if len(inner.each) == 0 {
				all = append(all, outer.and("any", path, "{any: {"+strings.Join(inner.when, ", ")+"}}"))
			}
		}
	}
	name := fmt.Sprint("item", len(outer.each))
	outer.each = append(slices.Clip(outer.each), path+" as "+name)
	return append(all, g.onValue(outer, name, element)...)
}

// valuesOf returns all values of a type that has few. Otherwise it returns the nth of some that the usual samples lack.
func (g *generator) valuesOf(t *contract.Type, n int) []string {
	var texts []string
	switch t.Kind {
	case contract.TypeBool:
		return []string{"false", "true"}
	case contract.TypeEnum:
		texts = t.Enum
	case contract.TypeRecord:
		texts = sorted.Keys(t.Record.Cases)
	case contract.TypeScalar:
		texts = []string{compile.SampleText(t.Grammar, unusual+n)}
	case contract.TypePattern:
		texts = []string{g.subtree(t)}
	case contract.TypeMember:
		texts = slice.Filter(sorted.Keys(g.Kinds), func(name string) bool { return g.Kinds[name].Admitted(t) })
	}
	return slice.Map(texts, strconv.Quote)
}

// subtree returns all keys of a readable kind that names no user.
func (g *generator) subtree(t *contract.Type) string {
	own := func(path []string) bool { return slices.Contains(t.Own, path[0]) }
	kind := slice.Find(sorted.Values(g.Kinds), func(k *contract.Kind) bool {
		return k.Readable && !k.NeverDeleted && !slices.ContainsFunc(k.Key.Paths(), own)
	})
	root, _, _ := strings.Cut(kind.Key.Source, ".")
	return root + ".>"
}
