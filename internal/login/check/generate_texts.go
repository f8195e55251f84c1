package check

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login"
)

// candidates returns strings to try in a slot, best match for g.size first. Each n gives different strings.
func (g *generator) candidates(s slot, n int) (texts []string) {
	bounded := *s.element().Grammar
	bounded.Max = cmp.Or(bounded.Max, g.rule.MaxBytes)
	long := longest(bounded, n)
	wild := bounded.Tail && s.Whole() && slices.Contains(g.rule.Wildcards, s.param)
	if wild && g.size == widest {
		return []string{">"}
	}
	for length := min(len(long), g.rule.MaxBytes); length > 0; length-- {
		if wild && g.size == subtrees && length > len(".>") {
			texts = append(texts, long[:length-len(".>")]+".>")
		}
		texts = append(texts, long[:length], long[len(long)-length:])
	}
	if g.size < largest {
		slices.Reverse(texts)
	}
	return texts
}

// longest returns a string of the grammar's maximum length. It pads a short string where possible, because LongestText is slow for nested
// repeats.
func longest(g contract.Grammar, n int) string {
	const stemBytes = 8
	short := g
	short.Max = min(g.Max, stemBytes)
	text := compile.LongestText(&short, n)
	if text += strings.Repeat("a", max(0, g.Max-len(text))); compile.CheckGrammar(&g, text) == nil {
		return text
	}
	text = compile.LongestText(&g, n)
	for g.Dotted && len(text) < g.Max {
		text += "." + text
	}
	return text
}

func (g *generator) list(s slot) []any {
	count := g.rule.MaxItems
	if g.size < largest {
		count = min(count, 2*int(g.size))
	}
	items := []any{}
	for n := range count {
		for _, text := range g.candidates(s, n) {
			if !slices.Contains(items, any(text)) && compile.CheckGrammar(s.element().Grammar, text) == nil {
				items = append(items, text)
				break
			}
		}
	}
	return items
}

// text sets each unset claim of a slot to a value that is valid in every slot that uses the claim.
func (g *generator) text(s slot, n int) {
	open := slices.DeleteFunc(slices.Clone(s.Claims), func(p login.Path) bool { return g.get(p) != nil })
	for _, p := range open {
		g.set(p, "a")
	}
	for _, p := range open {
		users := slices.DeleteFunc(slices.Clone(g.slots), func(o slot) bool {
			return o.of == nil || o.of.Kind != contract.TypeScalar ||
				!slices.ContainsFunc(o.Claims, func(q login.Path) bool { return slices.Equal(p, q) })
		})
		var texts []string
		for _, user := range users {
			texts = append(texts, g.candidates(user, n)...)
		}
		for _, text := range texts {
			if g.set(p, text); !slices.ContainsFunc(users, g.misfit) {
				break
			}
		}
	}
}

func (g *generator) misfit(s slot) bool {
	text, complete := render(s.Template, g.claims)
	return complete && compile.CheckGrammar(s.of.Grammar, text) != nil
}

// render fills a template. It returns false unless all its claims are strings.
func render(t login.Template, claims map[string]any) (string, bool) {
	out := t.Texts[0]
	for i, p := range t.Claims {
		v, _ := p.Lookup(claims)
		text, ok := v.(string)
		if !ok {
			return "", false
		}
		out += text + t.Texts[i+1]
	}
	return out, true
}
