package jsonschema

import "strconv"

func (v *validation) object(s *Schema, at *place, seen evaluated) *Fault {
	members := as[object](at.value)
	if at.names == nil {
		at.names = names(members)
	}
	if fault := s.between("minProperties", "maxProperties", len(members)); fault != nil {
		return fault
	}
	if fault := lacking(members, s.required); fault != nil {
		return fault
	}
	for i, name := range at.names {
		covered, fault := v.member(s, name, members[name])
		if fault != nil {
			return fault
		}
		if covered {
			seen.mark(i)
		}
	}
	for _, d := range s.dependents {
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
	if s.propertyNames != nil && v.inner(s.propertyNames, name) != nil {
		return false, &Fault{Keyword: "propertyNames", Member: name}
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
	if s.keywords["uniqueItems"] == true && v.spend(total(items, entries)) && !allDiffer(items) {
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
		seen.mark(i)
	}
	return v.contains(s, items, seen)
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
	return p.names[i], as[object](p.value)[p.names[i]]
}
