package diff

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// GuardChange is a change of a contract that may let more through than before, although it is no grant.
type GuardChange struct {
	Kind, Name string      // of the declaration, such as "invariant" and "C101"
	What       string      // continues a sentence that begins with them
	At, Was    problem.Pos // the edited line, and the guard's line in the old version; either may be zero
	Value      string      // the new value in full, to tell this change from a similar one

	listed bool // the comparison of access reports it too
}

// guards compares the declarations of two versions of a contract. A field that has no entry in rankings counts as weaker whenever it
// differs, so that a field which is added later cannot be overlooked.
type guards struct {
	old, next *Version
	changes   []GuardChange
}

// Guards lists the guards that are weaker in next than in old, and the declarations that old has no guard for.
func Guards(old, next *Version) []GuardChange {
	g := &guards{old: old, next: next}
	a, b := old.Contract, next.Contract
	whole := declaration{"contract", b.Name, old.header(), next.header()}
	g.fields(whole, *a, *b)
	g.fields(declaration{"contract", "broker", whole.was, whole.at}, a.Broker, b.Broker)
	compare(g, "topology", byName(a.Topologies, "Name"), byName(b.Topologies, "Name"), isNew|isGone)
	compare(g, "record", a.Records, b.Records, 0)
	compare(g, "variant", a.Variants, b.Variants, 0)
	compare(g, "kind", a.Kinds, b.Kinds, isNew|isGone)
	compare(g, "residual", a.Residuals, b.Residuals, 0)
	compare(g, "store", a.Resources, b.Resources, isNew|isGone)
	compare(g, "consumer", a.Consumers, b.Consumers, isNew|isGone)
	compare(g, "profile", a.Profiles, b.Profiles, isNew)
	compare(g, "lifecycle", a.Lifecycles, b.Lifecycles, isNew|isGone)
	compare(g, "setting", a.Settings, b.Settings, 0)
	compare(g, "invariant", byName(invariantsOf(a, false), "Code"), byName(invariantsOf(b, false), "Code"), isGone)
	compare(g, "ownership of", byName(invariantsOf(a, true), "Of"), byName(invariantsOf(b, true), "Of"), isNew|isGone)
	compare(g, "waiver", waiversOf(a), waiversOf(b), isNew)
	g.fixtures(whole)
	g.grammars()
	g.unbounded()
	g.vouching()
	g.widerFamilies()
	g.rows()
	g.rules()
	return g.changes
}

// declaration names something in both versions.
type declaration struct {
	kind, name string
	was, at    problem.Pos
}

func (g *guards) add(d declaration, w weakening, value any) {
	at := edited(g.next, d.at, g.old, d.was, w.word)
	was := edited(g.old, d.was, g.next, d.at, w.word)
	g.changes = append(g.changes, GuardChange{Kind: d.kind, Name: d.name, What: w.what, At: at, Was: was, Value: Canonical(value), listed: w.listed})
}

// These flags say whether a declaration that only one version has is reported.
const (
	isNew = 1 << iota
	isGone
)

func compare[T any](g *guards, kind string, old, next map[string]*T, report int) {
	listed := slices.Contains([]string{"store", "consumer", "profile"}, kind) // they are parties
	for _, name := range keysOf(old, next) {
		a, b := old[name], next[name]
		d := declaration{kind, name, posOf(a), posOf(b)}
		switch {
		case a != nil && b != nil:
			g.fields(d, *a, *b)
		case a == nil && report&isNew != 0:
			g.add(d, weakening{what: "is new" + summary(b), listed: listed}, *b)
		case b == nil && report&isGone != 0:
			g.add(d, weakening{what: "is removed", listed: listed}, nil)
		}
	}
}

// summary says what a reviewer must know about a new declaration.
func summary(declared any) string {
	switch d := declared.(type) {
	case *contract.Profile:
		return fmt.Sprintf(": %s, in account %s", d.Trust, d.Home)
	case *contract.Waiver:
		return ": " + d.Reason
	case *contract.Invariant:
		var all []string
		for _, names := range d.Owners {
			all = sorted.Set(all, names)
		}
		writers := d.Owners[contract.ActWrite]
		return fmt.Sprintf(": written by %s, otherwise used by %s", shown(writers), shown(missing(all, writers)))
	}
	return ""
}

// fields compares two structs of one type.
func (g *guards) fields(d declaration, old, next any) {
	a := reflect.ValueOf(old)
	b := reflect.ValueOf(next)
	for field := range a.Type().Fields() {
		rank, ranked := rankings[a.Type().Name()+"."+field.Name]
		if !matters(field) || ranked && rank == nil {
			continue
		}
		was := a.FieldByIndex(field.Index).Interface()
		is := b.FieldByIndex(field.Index).Interface()
		if Canonical(was) == Canonical(is) {
			continue
		}
		if !ranked {
			rank = differs(keyOf(field))
		}
		for _, w := range rank(was, is) {
			g.add(d, w, is)
		}
	}
}

func posOf[T any](declared *T) problem.Pos {
	if declared == nil {
		return problem.Pos{}
	}
	return reflect.ValueOf(*declared).FieldByName("Pos").Interface().(problem.Pos)
}

func byName[T any](list []*T, field string) map[string]*T {
	named := map[string]*T{}
	for _, item := range list {
		named[reflect.ValueOf(*item).FieldByName(field).String()] = item
	}
	return named
}

func invariantsOf(c *contract.Contract, owners bool) []*contract.Invariant {
	return slice.Filter(c.Invariants, func(inv *contract.Invariant) bool { return (inv.Kind == contract.Owners) == owners })
}

func waiversOf(c *contract.Contract) map[string]*contract.Waiver {
	all := map[string]*contract.Waiver{}
	for _, w := range c.Waivers {
		all[w.About+"/"+w.Code] = w
	}
	for _, row := range c.Rows {
		for _, w := range row.Waivers {
			all[row.ID+"/"+w.Code] = w
		}
	}
	return all
}

// guards adds the weaker guards of a contract that the comparison of access does not show. A waiver that is gone is a loss.
func (r *Report) guards(file string, old, next *Version) {
	prefix := strings.TrimPrefix(file+": ", ": ")
	for _, c := range slice.Filter(Guards(old, next), func(c GuardChange) bool { return !c.listed }) {
		at := cmp.Or(c.At, c.Was)
		r.add(prefix+c.Kind+" "+c.Name, []Change{{Kind: "guard", What: c.What, At: fmt.Sprintf("%s:%d", at.File, at.Line)}}, nil)
	}
	for _, name := range missing(sorted.Keys(waiversOf(old.Contract)), sorted.Keys(waiversOf(next.Contract))) {
		r.add(prefix+"waiver "+name, nil, []Change{{Kind: "guard", What: "is removed"}})
	}
}
