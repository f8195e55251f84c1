package diff

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// The comparisons in this file need more than two values of one field.

func (g *guards) fixtures(whole declaration) {
	a, b := g.old.Fixtures, g.next.Fixtures
	switch {
	case a == nil:
	case b == nil:
		g.add(declaration{kind: whole.kind, name: whole.name, was: a.Pos}, weakening{what: "no longer has fixtures"}, nil)
	default:
		for _, w := range gains("has no fixture for ")(a.Except, b.Except) {
			g.add(declaration{whole.kind, whole.name, a.Pos, b.Pos}, w, b.Except)
		}
		compare(g, "fixture", asWritten(a.Credentials), asWritten(b.Credentials), isGone)
		compare(g, "fixture", byName(a.Payloads, "Name"), byName(b.Payloads, "Name"), isGone)
	}
}

// asWritten returns fixtures without the values that follow from a grammar, which is compared itself.
func asWritten(all []*contract.Fixture) map[string]*contract.Fixture {
	named := map[string]*contract.Fixture{}
	for _, f := range all {
		plain := *f
		plain.Params = contract.EditParams(f.Params, func(path string, value any) any {
			if slices.Contains(f.Longest, path) {
				return "the longest"
			}
			return value
		})
		named[f.Name] = &plain
	}
	return named
}

func (g *guards) grammars() {
	for _, b := range sorted.Values(g.next.Grammars) {
		a := g.old.Grammars[b.Name]
		if a == nil {
			continue
		}
		if example, wider := widerGrammar(a, b); wider {
			g.add(declaration{"grammar", b.Name, a.Pos, b.Pos}, weakening{what: "admits more values" + suchAs(example)}, *b)
		}
	}
}

func suchAs(example string) string {
	if example == "" {
		return ""
	}
	return ", such as " + example
}

// unbounded reports a confined invariant that has stopped mentioning something which a profile owns, and so no longer narrows it.
func (g *guards) unbounded() {
	before := byName(g.old.Invariants, "Code")
	c, _ := grantee.NewContract(g.next.Contract, "", "") // every contract has a default topology
	for _, b := range g.next.Invariants {
		a := before[b.Code]
		if a == nil || a.Kind != contract.Confined || b.Kind != contract.Confined || Canonical(a.Within) == Canonical(b.Within) {
			continue
		}
		former := *b
		former.Within = a.Within
		if open := missing(invariants.Unbounded(c, b), invariants.Unbounded(c, &former)); len(open) > 0 {
			what := "no longer limits what the owners allow: " + textfmt.Some(open, 3)
			g.add(declaration{"invariant", b.Code, a.Pos, b.Pos}, weakening{what: what}, b.Within)
		}
	}
}

// widerFamilies reports the subjects that a family has gained, because its owners may now use them.
func (g *guards) widerFamilies() {
	before := byName(invariantsOf(g.old.Contract, true), "Of")
	for _, b := range invariantsOf(g.next.Contract, true) {
		if a := before[b.Of]; a != nil && len(b.On) == 0 {
			for _, w := range gains("now gives its owners ")(a.Families, b.Families) {
				g.add(declaration{"ownership of", b.Of, a.Pos, b.Pos}, w, b.Families)
			}
		}
	}
}

// vouching reports a confined invariant that takes charge of a profile which only the owners had confined. It then decides what else that
// profile may have.
func (g *guards) vouching() {
	confines := func(inv *contract.Invariant) bool { return inv.Kind == contract.Confined && inv.Severity == "error" }
	before := slice.Filter(g.old.Invariants, confines)
	for _, b := range slice.Filter(g.next.Invariants, confines) {
		newly := slice.Filter(b.Profiles, func(name string) bool {
			return !slices.ContainsFunc(before, func(a *contract.Invariant) bool {
				direction := a.Direction == contract.DirBoth || cmp.Or(a.Direction, contract.DirPublish) == cmp.Or(b.Direction, contract.DirPublish)
				asWide := narrowed("")(b.Families, a.Families) == nil && narrowed("")(b.Topologies, a.Topologies) == nil
				return slices.Contains(a.Profiles, name) && direction && asWide
			})
		})
		if g.old.Strict && len(newly) > 0 && len(b.Within) > 0 {
			what := "now says what " + strings.Join(newly, ", ") + " may have besides what the owners allow"
			g.add(declaration{kind: "invariant", name: b.Code, at: b.Pos}, weakening{what: what}, *b)
		}
	}
}
