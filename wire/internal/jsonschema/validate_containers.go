package jsonschema

import (
	"slices"
	"strconv"
	"strings"
)

func (v *validation) object(s *Schema, at *place, seen evaluated) *Fault {
	members := as[object](at.value)
	at.members = v.sort(members)
	if fault := s.between("minProperties", "maxProperties", len(members)); fault != nil {
		return fault
	}
	if fault := lacking(members, s.required); fault != nil {
		return fault
	}
	if fault := v.dependents(s.dependencies, at, seen); fault != nil {
		return fault
	}
	for i, m := range at.members {
		covered, fault := v.member(s, m.name, m.value)
		if fault != nil {
			return fault
		}
		if covered {
			seen.mark(i)
		}
	}
	for _, m := range at.members {
		if s.propertyNames != nil && v.inner(s.propertyNames, m.name) != nil {
			return &Fault{Keyword: "propertyNames", Member: m.name}
		}
	}
	return v.dependents(s.dependents, at, seen)
}

func (v *validation) sort(members object) []property {
	sorted, known := v.sorted[identity(members)]
	if !known {
		sorted = make([]property, 0, len(members))
		for name, value := range members {
			sorted = append(sorted, property{name, value})
		}
		slices.SortFunc(sorted, func(a, b property) int { return strings.Compare(a.name, b.name) })
		v.sorted[identity(members)] = sorted
	}
	return sorted
}

func (v *validation) dependents(list []dependent, at *place, seen evaluated) *Fault {
	members := as[object](at.value)
	for _, d := range list {
		if _, has := members[d.member]; !has {
			continue
		}
		if fault := lacking(members, d.required); fault != nil {
			return fault
		}
		if fault := v.apply(d.schema, at, seen); fault != nil {
			return fault
		}
	}
	return nil
}

func lacking(members object, required []string) *Fault {
	for _, name := range required {
		if _, has := members[name]; !has {
			return &Fault{Keyword: "required", Member: name}
		}
	}
	return nil
}

// member checks one member of an object, and reports whether a keyword covers its value.
func (v *validation) member(s *Schema, name string, value any) (covered bool, fault *Fault) {
	if v.left < 0 {
		return false, &Fault{}
	}
	if declared := s.properties[name]; declared != nil {
		covered = true
		fault = v.inner(declared, value)
	}
	for _, p := range s.patternProperties {
		if fault == nil && v.matches(p.name, name) {
			covered = true
			fault = v.inner(p.schema, value)
		}
	}
	switch {
	case covered || s.additionalProperties == nil:
		return covered, fault.below(name)
	case s.additionalProperties.never:
		return true, &Fault{Keyword: "additionalProperties", Member: name}
	}
	return true, v.inner(s.additionalProperties, value).below(name)
}

func (v *validation) array(s *Schema, items []any, seen evaluated) *Fault {
	if fault := s.between("minItems", "maxItems", len(items)); fault != nil {
		return fault
	}
	if s.keywords["uniqueItems"] == true && v.spend(total(items, entries)) && !v.allDiffer(items) {
		return s.fault("uniqueItems")
	}
	for i, item := range items {
		schema := s.items
		if i < len(s.prefixItems) {
			schema = s.prefixItems[i]
		}
		if schema == nil {
			break
		}
		if fault := v.inner(schema, item); fault != nil {
			return fault.below(strconv.Itoa(i))
		}
	}
	return v.contains(s, items, seen)
}

func (v *validation) allDiffer(items []any) bool {
	if len(items) < 2 {
		return true
	}
	if _, known := v.unique[&items[0]]; !known {
		v.unique[&items[0]] = allDiffer(items)
	}
	return v.unique[&items[0]]
}

func (v *validation) contains(s *Schema, items []any, seen evaluated) *Fault {
	if s.contains == nil {
		return nil
	}
	count := 0
	for i, item := range items {
		if v.inner(s.contains, item) == nil {
			count++
			seen.mark(i)
		}
	}
	if count == 0 && !isInteger(s.keywords["minContains"]) {
		return &Fault{Keyword: "minContains", Want: 1}
	}
	return s.between("minContains", "maxContains", count)
}

// covers returns how many of the first members or items the schema evaluates in any case.
func (s *Schema) covers(value any) int {
	switch {
	case is[object](value) && s.additionalProperties != nil, is[[]any](value) && s.items != nil:
		return entries(value)
	case is[[]any](value):
		return len(s.prefixItems)
	}
	return 0
}

// unevaluated returns the schema for the members or items of a value that no other keyword looks at, or nil.
func (s *Schema) unevaluated(value any) *Schema {
	switch value.(type) {
	case object:
		return s.unevaluatedProperties
	case []any:
		return s.unevaluatedItems
	}
	return nil
}

// rest applies unevaluatedProperties or unevaluatedItems.
func (v *validation) rest(s *Schema, at *place, seen evaluated) *Fault {
	schema := s.unevaluated(at.value)
	if schema == nil {
		return nil
	}
	for i, marked := range seen {
		if marked {
			continue
		}
		name, value := at.entry(i)
		if fault := v.inner(schema, value); fault != nil {
			return fault.below(name)
		}
		seen.mark(i)
	}
	return nil
}

func (p *place) entry(i int) (name string, value any) {
	if items, ok := p.value.([]any); ok {
		return strconv.Itoa(i), items[i]
	}
	return p.members[i].name, p.members[i].value
}
