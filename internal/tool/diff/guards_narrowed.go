package diff

import (
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Narrowed lists the declarations that admit fewer values or servers in next than in old. Users or servers that exist may then be refused.
// It also lists new tags, after which a user's name no longer covers all its credentials.
func Narrowed(old, next *Version) []GuardChange {
	g := &guards{old: old, next: next}
	for _, b := range sorted.Values(next.Grammars) {
		a := old.Grammars[b.Name]
		if a == nil || Canonical(*a) == Canonical(*b) {
			continue
		}
		if example, fewer := widerGrammar(b, a); fewer {
			g.add(declaration{"grammar", b.Name, a.Pos, b.Pos}, weakening{what: "now refuses some values" + suchAs(example)}, *b)
		}
	}
	for _, b := range sorted.Values(next.Records) {
		if a := old.Records[b.Name]; a != nil {
			g.narrowedParameters(declaration{"record", b.Name, a.Pos, b.Pos}, a.Fields, b.Fields)
		}
	}
	for _, b := range sorted.Values(next.Profiles) {
		if a := old.Profiles[b.Name]; a != nil {
			g.narrowedParameters(declaration{"profile", b.Name, a.Pos, b.Pos}, a.Params, b.Params)
			for _, w := range gains("may give its users other names than their older credentials have, by ")(a.Tags, b.Tags) {
				g.add(declaration{"tags of", b.Name, a.Pos, b.Pos}, w, b.Tags)
			}
		}
	}
	known := byName(old.Invariants, "Code")
	for _, b := range invariantsOf(next.Contract, false) {
		if known[b.Code] == nil && b.Severity == "error" {
			g.add(declaration{kind: "invariant", name: b.Code, at: b.Pos}, weakening{what: "is new, and may refuse credentials that no sample stands for"}, *b)
		}
	}
	back := &guards{old: next, next: old}
	back.fields(declaration{"contract", "broker", next.header(), old.header()}, next.Broker, old.Broker)
	if len(back.changes) > 0 {
		g.changes = append(g.changes, GuardChange{Kind: "contract", Name: "broker", What: "asks more of the servers", At: back.changes[0].Was,
			Was: back.changes[0].At, Value: Canonical(next.Broker)})
	}
	return g.changes
}

func (g *guards) narrowedParameters(d declaration, was, is []*contract.Param) {
	report := func(what, name string) { g.add(d, weakening{what: what + name, word: name}, is) }
	required := func(p *contract.Param) bool { return p != nil && !p.Optional && p.Default == nil }
	for _, a := range was {
		if paramOf(is, a.Name) == nil {
			report("no longer takes the parameter ", a.Name)
		}
	}
	for _, b := range is {
		a := paramOf(was, b.Name)
		switch {
		case required(b) && !required(a):
			report("now requires the parameter ", b.Name)
		case a != nil && Canonical(a) != Canonical(b):
			former := *a
			former.Default = b.Default // another default refuses nothing
			if _, fewer := widerParam(b, &former); fewer {
				report("now refuses some values for ", b.Name)
			}
		}
	}
}
