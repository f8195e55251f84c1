package check

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login"
)

// token holds the claims of one generated test login.
type token struct {
	name    string
	claims  map[string]any
	largest bool
}

// slot is a place in a rule's parameters that claims fill.
type slot struct {
	login.Template
	param, path string
	of          *contract.Type // nil for the member of a family
}

// element is the type of the slot, or of its items if it is a list.
func (s slot) element() *contract.Type {
	if s.of == nil {
		return nil
	}
	return cmp.Or(s.of.Elem, s.of)
}

func slotsOf(rule *login.Rule) (slots []slot) {
	var walk func(param, path string, v any)
	walk = func(param, path string, v any) {
		switch v := v.(type) {
		case login.Template:
			slots = append(slots, slot{v, param, path, rule.Profile.TypeOf(path)})
		case []any:
			for i, item := range v {
				walk(param, path+"."+strconv.Itoa(i), item)
			}
		case map[string]any:
			for _, key := range sorted.Keys(v) {
				walk(param, path+"."+key, v[key])
			}
		}
	}
	for _, name := range sorted.Keys(rule.Params) {
		walk(name, name, rule.Params[name])
	}
	return slots
}

// size selects the length of the strings and lists in a generated token.
type size int

const (
	smallest size = iota
	typical
	largest
	subtrees // the largest, with a final wildcard where the rule admits one
	widest   // ">" alone where the rule admits it
)

var sizeNames = [...]string{"the smallest token", "a typical token", "the largest token",
	"the largest token with wildcards", "the widest token"}

// generator builds the claims of one token.
type generator struct {
	rule   *login.Rule
	slots  []slot
	size   size
	claims map[string]any
}

// sizesOf returns all sizes that make a difference to a rule.
func sizesOf(rule *login.Rule) []size {
	if len(rule.Wildcards) > 0 {
		return []size{smallest, typical, largest, subtrees, widest}
	}
	return []size{smallest, typical, largest}
}

// generate returns tokens that meet a rule's conditions. It combines each size with every value that a condition or a type enumerates.
func generate(rules *login.Rules, rule *login.Rule, sizes ...size) (tokens []token) {
	slots := slotsOf(rule)
	rounds := 1
	choices := make([][]any, len(slots))
	for i, s := range slots {
		choices[i] = samples(rules, rule, s)
		rounds = max(rounds, len(choices[i]))
	}
	for _, c := range rule.When {
		rounds = max(rounds, len(c.Values))
	}
	for round := range rounds {
		for _, size := range sizes {
			g := &generator{rule: rule, slots: slots, size: size}
			g.build(choices, round)
			if unmet, _ := rule.Unmet(g.claims); len(unmet) == 0 {
				tokens = append(tokens, token{sizeNames[size], g.claims, size == largest})
			}
		}
	}
	return tokens
}

// samples returns the compiler's sample values for a slot that has no grammar.
func samples(rules *login.Rules, rule *login.Rule, s slot) (values []any) {
	if t := s.element(); t != nil && t.Kind == contract.TypeScalar {
		return nil
	}
	profile := rule.Profile
	if s.of != nil {
		profile = &contract.Profile{Params: []*contract.Param{{Name: s.param, Type: s.of}}}
	}
	for _, sample := range compile.Samples(rules.Contract, profile, rules.Space, 0) {
		v := sample.Input.Values[s.param]
		list, _ := v.([]any)
		if len(list) == 0 {
			values = append(values, v)
		}
		for part := range slices.Chunk(list, rule.MaxItems) {
			values = append(values, part)
		}
	}
	return values
}

func (g *generator) build(choices [][]any, round int) {
	for _, c := range g.rule.When {
		isList := func(s slot) bool { return s.of != nil && s.of.Elem != nil && s.Claims[0].String() == c.Claim.String() }
		if c.Kind == contract.CondIn || c.Kind == login.CondWord && !slices.ContainsFunc(g.slots, isList) {
			g.set(c.Claim, c.Values[round%len(c.Values)])
		}
	}
	for i, s := range g.slots { // a claim that has few values gets one first, because it may also be part of a text
		if len(choices[i]) > 0 && g.get(s.Claims[0]) == nil {
			g.set(s.Claims[0], choices[i][round%len(choices[i])])
		}
	}
	for i, s := range g.slots {
		switch {
		case len(choices[i]) == 0 && s.of.Kind == contract.TypeScalar:
			g.text(s, i)
		case len(choices[i]) == 0 && g.get(s.Claims[0]) == nil:
			g.set(s.Claims[0], g.list(s))
		}
	}
	g.rowClaims()
	for _, c := range g.rule.When {
		list, _ := g.get(c.Claim).([]any)
		if (c.Kind == contract.CondHas || c.Kind == login.CondWord && list != nil) && !slices.Contains(list, c.Values[0]) {
			g.set(c.Claim, slices.Concat(c.Values, list[:min(len(list), g.rule.MaxItems-1)]))
		} else if c.Kind == contract.CondPresent && g.get(c.Claim) == nil {
			g.set(c.Claim, "x")
		}
	}
}

func (g *generator) get(p login.Path) any {
	v, _ := p.Lookup(g.claims)
	return v
}

func (g *generator) set(p login.Path, v any) { g.claims = p.Put(g.claims, v) }

// rowClaims gives a value to the claims that only required rows use.
func (g *generator) rowClaims() {
	text := "a"
	if g.size >= largest {
		text = strings.Repeat("a", g.rule.MaxBytes)
	}
	for _, m := range g.rule.Must {
		paths := slices.Clone(m.Key.Claims)
		for _, b := range m.Bound {
			paths = append(paths, b.Value.Claims...)
		}
		for _, p := range paths {
			if g.get(p) == nil {
				g.set(p, text)
			}
		}
	}
}
