package diff

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/problem"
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

// rows reports what rows do besides granting: they deny, have conditions, claim exceptions, accept risks and export.
func (g *guards) rows() {
	old, next := byName(g.old.Rows, "ID"), byName(g.next.Rows, "ID")
	for _, id := range keysOf(old, next) {
		a, b := old[id], next[id]
		d := declaration{"row", id, posOf(a), posOf(b)}
		switch {
		case cmp.Or(b, a).Builtin || Canonical(a) == Canonical(b):
		case a != nil && a.Deny:
			g.add(d, weakening{what: "no longer denies as it did", listed: true}, b)
		case b == nil || b.Deny || a == nil && b.Duty != "":
		case b.Op.Kind == contract.OpShare:
			g.add(d, weakening{what: "exports " + b.Op.Subject.Source + " from account " + b.Op.From, listed: true}, b)
		case b.Exception != "":
			g.add(d, weakening{what: "is new or changed, and has the exception " + b.Exception}, b)
		case len(b.Waivers) > 0 && a != nil && len(a.Waivers) > 0 && Canonical(a.Waivers) == Canonical(b.Waivers):
			g.add(d, weakening{what: "is changed under a waiver"}, b)
		case a != nil:
			g.fields(d, *a, *b)
		default:
			for _, r := range b.Residuals {
				if covers := g.next.Residuals[r].Covers; len(covers) > 0 {
					g.add(d, weakening{what: "is new, and accepts " + shown(covers) + " by the residual " + r, word: r}, b)
				}
			}
		}
	}
}

var regoPackage = lazy.Regexp(`(?m)^\s*package\s+(\S+)`)

// rules reports the files of rules that are changed or gone. A new file matters if it can change what an old one finds.
func (g *guards) rules() {
	old, next := g.old.ruleFiles(), g.next.ruleFiles()
	var oldText strings.Builder
	for _, file := range old {
		oldText.WriteString(g.old.Rules[file])
	}
	for _, name := range keysOf(old, next) {
		a, b := g.old.Rules[old[name]], g.next.Rules[next[name]]
		d := declaration{"rule", name, problem.Pos{File: old[name]}, problem.Pos{File: next[name]}}
		words := strings.Fields(b)
		switch own := regoPackage().FindStringSubmatch(b); {
		case slices.Equal(meaningOf(a), meaningOf(b)):
		case next[name] == "":
			g.add(d, weakening{what: "is removed"}, nil)
		case old[name] != "":
			g.add(d, weakening{what: "is changed, and may find less"}, words)
		case len(old) > 0 && (own == nil || strings.Contains(own[1], "[") || strings.Contains(oldText.String(), own[1])):
			g.add(d, weakening{what: "is new, and adds to a package or to data that other rules use"}, words)
		}
	}
}

// meaningOf returns the lines of a rule without those that are empty or only a comment. Metadata, which states the severity, is kept.
func meaningOf(text string) (lines []string) {
	metadata := false
	for line := range strings.Lines(strings.TrimPrefix(text, "\ufeff")) {
		line = strings.TrimRight(line, " \t\r\n")
		comment := strings.HasPrefix(strings.TrimSpace(line), "#")
		metadata = comment && (metadata || strings.Contains(line, "METADATA"))
		if line != "" && (!comment || metadata) {
			lines = append(lines, line)
		}
	}
	return lines
}
