package jsonschema

import (
	"cmp"
	"encoding/json"
	"slices"
	"unicode/utf8"
)

// Validate returns nil, a *Fault or ErrBudget.
func (s *Schema) Validate(value any, steps int) error {
	v := &validation{left: steps, active: map[*Schema]*place{}, sorted: map[uintptr][]property{}, unique: map[*any]bool{}}
	fault := v.inner(s, value)
	switch {
	case v.left < 0:
		return ErrBudget
	case fault != nil:
		return fault
	}
	return nil
}

type validation struct {
	left   int                // steps; below zero, every schema fails at once
	scope  []*resource        // the entered resources that have dynamic anchors, outermost first
	active map[*Schema]*place // where each named schema is being applied

	// The length of a name costs no steps, so work that reads whole names is done once for each object or array.
	sorted map[uintptr][]property
	unique map[*any]bool
}

// place is one value inside the validated one.
type place struct {
	value   any
	members []property // of an object, sorted
}

type property struct {
	name  string
	value any
}

// evaluated marks the members or items that a schema has looked at, in the order of their place. It is nil if no schema needs to know.
type evaluated []bool

func (e evaluated) mark(i int) {
	if e != nil {
		e[i] = true
	}
}

func (e evaluated) complete() bool { return !slices.Contains(e, false) }

func (v *validation) spend(steps int) bool {
	v.left -= steps
	return v.left >= 0
}

func (v *validation) matches(p *pattern, text string) bool {
	return v.spend(1+len(text)*p.instructions/bytesPerStep) && p.MatchString(text)
}

func (s *Schema) fault(keyword string) *Fault {
	return &Fault{Keyword: keyword, Want: s.keywords[keyword]}
}

// inner applies a schema, which may be nil, to a value of its own.
func (v *validation) inner(s *Schema, value any) *Fault {
	if number, ok := value.(json.Number); ok {
		value, _ = number.Float64() // infinite if it is too large
	}
	return v.apply(s, &place{value: value}, nil)
}

// apply applies a schema, which may be nil. If the value fits, it marks in outer what the schema has evaluated.
func (v *validation) apply(s *Schema, at *place, outer evaluated) *Fault {
	switch {
	case s == nil:
		return nil
	case s.never || v.left < 0:
		return &Fault{}
	case s.keywords == nil:
		return nil
	case s.named && v.active[s] == at:
		return s.fault("$ref")
	case !s.admitsType(at.value):
		return &Fault{Keyword: "type", Want: s.keywords["type"], Got: typeOf(at.value)}
	case !v.spend(s.weight + entries(at.value)):
		return &Fault{}
	}
	if s.named {
		defer func(before *place) { v.active[s] = before }(v.active[s])
		v.active[s] = at
	}
	if len(s.resource.dynamic) > 0 && !slices.Contains(v.scope, s.resource) {
		defer func(before []*resource) { v.scope = before }(v.scope)
		v.scope = append(v.scope, s.resource)
	}
	var seen evaluated
	if !outer.complete() || s.unevaluated(at.value) != nil {
		seen = make(evaluated, entries(at.value))
	}
	if fault := v.keywords(s, at, seen); fault != nil {
		return fault
	}
	for i, marked := range seen {
		if marked {
			outer.mark(i)
		}
	}
	return nil
}

func (s *Schema) admitsType(value any) bool {
	asInteger := isInteger(value) && slices.Contains(s.types, "integer")
	return len(s.types) == 0 || asInteger || slices.Contains(s.types, typeOf(value))
}

// keywords applies the keywords of a schema. Their order decides how many steps a failing "not", "if" or choice takes, so a change can
// push a valid payload over the budget.
func (v *validation) keywords(s *Schema, at *place, seen evaluated) *Fault {
	for i := range min(len(seen), s.covers(at.value)) {
		seen.mark(i)
	}
	if fault := v.apply(s.ref, at, seen); fault != nil {
		return fault
	}
	if fault := v.byType(s, at, seen); fault != nil {
		return fault
	}
	if want, ok := s.keywords["const"]; ok && !equal(want, at.value) {
		return s.fault("const")
	}
	if choices, ok := s.keywords["enum"].([]any); ok && !slices.ContainsFunc(choices, func(want any) bool { return equal(want, at.value) }) {
		return s.fault("enum")
	}
	for _, r := range s.references {
		if fault := v.apply(v.target(r), at, seen); fault != nil {
			return fault
		}
	}
	if fault := v.combinations(s, at, seen); fault != nil {
		return fault
	}
	return v.rest(s, at, seen)
}

func (v *validation) target(r reference) *Schema {
	if r.anchor == "" {
		return r.target
	}
	for _, entered := range v.scope {
		if s := entered.dynamic[r.anchor]; s != nil {
			return s
		}
	}
	return r.target
}

func (v *validation) byType(s *Schema, at *place, seen evaluated) *Fault {
	switch value := at.value.(type) {
	case object:
		return v.object(s, at, seen)
	case []any:
		return v.array(s, value, seen)
	case string:
		return v.text(s, value)
	case float64:
		return s.number(value)
	}
	return nil
}

func (v *validation) text(s *Schema, text string) *Fault {
	switch {
	case s.format != nil && !s.format(text):
		return s.fault("format")
	case s.pattern != nil && !v.matches(s.pattern, text):
		return s.fault("pattern")
	}
	return s.between("minLength", "maxLength", utf8.RuneCountInString(text))
}

// number also knows the boolean exclusive bounds of draft 4, which may stand below an unchecked keyword.
func (s *Schema) number(n float64) *Fault {
	if bound, ok := s.keywords["minimum"].(float64); ok && n < bound {
		return s.fault("minimum")
	}
	if s.keywords["exclusiveMinimum"] == true && s.keywords["minimum"] == n {
		return &Fault{Keyword: "exclusiveMinimum", Want: n}
	}
	if bound, ok := s.keywords["maximum"].(float64); ok && n > bound {
		return s.fault("maximum")
	}
	if s.keywords["exclusiveMaximum"] == true && s.keywords["maximum"] == n {
		return &Fault{Keyword: "exclusiveMaximum", Want: n}
	}
	if bound, ok := s.keywords["exclusiveMinimum"].(float64); ok && n <= bound {
		return s.fault("exclusiveMinimum")
	}
	if bound, ok := s.keywords["exclusiveMaximum"].(float64); ok && n >= bound {
		return s.fault("exclusiveMaximum")
	}
	if divisor, ok := s.keywords["multipleOf"].(float64); ok && !isMultiple(n, divisor) {
		return s.fault("multipleOf")
	}
	return nil
}

// between checks a count against the two keywords that bound it.
func (s *Schema) between(least, most string, count int) *Fault {
	if bound := s.keywords[least]; isInteger(bound) && float64(count) < as[float64](bound) {
		return s.fault(least)
	}
	if bound := s.keywords[most]; isInteger(bound) && float64(count) > as[float64](bound) {
		return s.fault(most)
	}
	return nil
}

// combinations applies the keywords that combine other schemas for the same value.
func (v *validation) combinations(s *Schema, at *place, seen evaluated) *Fault {
	if s.not != nil && v.apply(s.not, at, nil) == nil {
		return s.fault("not")
	}
	for _, part := range s.allOf {
		if fault := v.apply(part, at, seen); fault != nil {
			return fault
		}
	}
	if fault := v.anyOf(s, at, seen); fault != nil {
		return fault
	}
	if fault := v.oneOf(s, at, seen); fault != nil {
		return fault
	}
	if v.apply(s.condition, at, seen) == nil {
		return v.apply(s.then, at, seen)
	}
	return v.apply(s.els, at, seen)
}

// anyOf returns the fault of the first choice if none fits. After one that fits, the others matter only for what they evaluate.
func (v *validation) anyOf(s *Schema, at *place, seen evaluated) (first *Fault) {
	fits := false
	for _, choice := range s.anyOf {
		if fits && choice.keywords == nil {
			continue
		}
		fault := v.apply(choice, at, seen)
		if fault == nil && seen.complete() {
			return nil
		}
		fits = fits || fault == nil
		first = cmp.Or(first, fault)
	}
	if fits {
		return nil
	}
	return first
}

func (v *validation) oneOf(s *Schema, at *place, seen evaluated) (first *Fault) {
	fits := false
	for _, choice := range s.oneOf {
		fault := v.apply(choice, at, seen)
		if fault == nil && fits {
			return s.fault("oneOf")
		}
		fits = fits || fault == nil
		first = cmp.Or(first, fault)
	}
	if fits {
		return nil
	}
	return first
}
