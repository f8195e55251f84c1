package compile

import (
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Boundary is a subject pattern that a user's permission entries must stay within, as an invariant of kind "confined" requires.
type Boundary struct {
	Family subject.Pattern
	Queue  string // "" admits any queue or none; may be a hole, so compare with Admits
}

// Admits reports whether an entry with this queue can lie within the boundary.
func (b Boundary) Admits(queue string) bool {
	return b.Queue == "" || b.Queue == queue || b.Queue == oneToken && queue != ""
}

// Known has the parameters of a user whose values are known.
type Known struct {
	Profile *contract.Profile // may be nil
	Space   string
	Scope   *Scope            // all parameters, or nil
	Values  map[string]string // parameters and derived names, in their subject form
	Open    []string          // parameters that this kind of credential never states
}

// Boundaries evaluates b, which must list no API verbs, for one user. If of.Scope is set, lists and conditions are exact. Otherwise
// conditions count as met, and list elements, variants and the parameters in of.Open become wildcards. A subject that needs any other
// unknown value gives no boundary, so nothing lies within it.
func (e *Evaluator) Boundaries(b contract.Bound, of Known) (out []Boundary) {
	s := of.Scope
	if s == nil || len(b.Each)+len(b.When) == 0 {
		s, b.Each = e.holderScope(of).openLists(b.Each)
		b.When = nil
	} else if b.Unbound != "" { // only with a Scope: a missing tag must not become a wildcard
		child := *s
		child.unbound, s = b.Unbound, &child
	}
	_ = s.Each(b.Each, b.When, func(s *Scope) error { // a list that the profile lacks has no elements
		family, familyErr := s.Text(b.Family)
		queue, queueErr := s.Text(b.Queue)
		if familyErr != nil || queueErr != nil {
			return nil
		}
		if strings.ContainsAny(queue, oneToken+someTokens) {
			queue = oneToken
		}
		for _, text := range e.wildcards(family) {
			if p, err := subject.ParseStrict(text); err == nil {
				out = append(out, Boundary{p, queue})
			}
		}
		return nil
	})
	return out
}

// holderScope returns a scope with the known values. It caches the last scope, because callers ask for all bounds of one user in a row.
func (e *Evaluator) holderScope(of Known) *Scope {
	if h := &e.holder; e.bound != nil && h.Profile == of.Profile && h.Space == of.Space &&
		maps.Equal(h.Values, of.Values) && slices.Equal(h.Open, of.Open) {
		return e.bound
	}
	params := map[string]*value{}
	for _, name := range of.Open {
		params[name] = textValue(oneToken)
	}
	for name, text := range of.Values {
		params[name] = literalValue(text)
	}
	params[SpaceParam] = literalValue(of.Space)
	e.holder = Known{Profile: of.Profile, Space: of.Space, Values: maps.Clone(of.Values), Open: slices.Clone(of.Open)}
	e.bound = scopeOf(e.c, e.topology, of.Profile, params, Input{})
	e.bound.anyVariant = true
	return e.bound
}

// literalValue returns nil for text with a wildcard or a hole, which would let a credential widen its own boundaries.
func literalValue(text string) *value {
	if p, err := subject.ParseStrict(text); err != nil || !p.IsLiteral() {
		return nil
	}
	return textValue(text)
}

// openLists binds to a hole every "each" item that depends on the user, including the item's fields. It returns the other items.
func (s *Scope) openLists(each []contract.Each) (_ *Scope, rest []contract.Each) {
	for _, e := range each {
		if e.Path == nil && !slices.ContainsFunc(e.Literals, func(l contract.Literal) bool { return l.Resource == "" && l.Text.Paths() != nil }) {
			rest = append(rest, e)
			continue
		}
		v := textValue(someTokens)
		v.open = &openValue{field: func(string) (*value, error) { return v, nil }}
		s = s.with(e.As, v)
	}
	return s, rest
}

// wildcards turns holes into wildcards. It returns nothing if the first token is a hole, because such a boundary would admit everything.
func (e *Evaluator) wildcards(text string) (out []string) {
	if before, after, ok := strings.Cut(text, anyVariant); ok {
		longest := 0
		for _, v := range e.c.Variants {
			for _, tokens := range v.Cases {
				longest = max(longest, len(tokens))
			}
		}
		for n := range longest + 1 {
			out = append(out, e.wildcards(strings.TrimSuffix(before+strings.Repeat("*.", n)+strings.TrimPrefix(after, "."), "."))...)
		}
		return out
	}
	if !strings.Contains(text, oneToken) && !strings.Contains(text, someTokens) {
		return []string{text}
	}
	tokens := strings.Split(text, ".")
	for i, token := range tokens {
		switch {
		case !strings.Contains(token, oneToken) && !strings.Contains(token, someTokens):
		case i == 0:
			return nil
		case i == len(tokens)-1 && strings.Contains(token, someTokens):
			tokens[i] = ">"
		default:
			tokens[i] = "*"
		}
	}
	return []string{strings.Join(tokens, ".")}
}
