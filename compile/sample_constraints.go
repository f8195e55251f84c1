package compile

import (
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// agree adjusts sampled parameters to the constraints between them. A list that must be "within" a field of another list gets that field's
// texts, and a boolean stays true only if its "needs" conditions can be met.
func agree(params []*contract.Param, m map[string]any) {
	for _, p := range params {
		list, field, ok := strings.Cut(p.Within, ".")
		if _, given := m[p.Name]; !ok || !given {
			continue
		}
		texts := []any{}
		for _, record := range listOf(m[list]) {
			if text, ok := record.(map[string]any)[field]; ok && !slices.Contains(texts, text) {
				texts = append(texts, text)
			}
		}
		m[p.Name] = texts
	}
	meetNeeds(params, m)
}

// agree is the function of that name for the sampler's own values. Its lists have the same texts, unless they are made distinct.
func (s sampler) agree(params []*contract.Param, m map[string]any) {
	agree(params, m)
	if s.numbers != nil {
		fieldSet{params, m}.cover()
	}
}

func meetNeeds(params []*contract.Param, m map[string]any) {
	for _, p := range params {
		if m[p.Name] == true && slices.ContainsFunc(p.Needs, func(c contract.Cond) bool { return !satisfy(params, m, c) }) {
			if m[p.Name] = false; p.Default == false {
				delete(m, p.Name)
			}
		}
	}
}

func listOf(v any) []any {
	list, _ := v.([]any)
	return list
}

// satisfy changes m to meet a condition and reports whether it succeeded.
func satisfy(params []*contract.Param, m map[string]any, c contract.Cond) bool {
	name := c.Path[0]
	v, given := m[name]
	switch {
	case len(c.Path) > 1:
		return false
	case c.Kind == contract.CondAbsent:
		delete(m, name)
		return true
	case c.Kind == contract.CondPresent:
		return given
	case c.Kind != contract.CondHas:
		return slices.ContainsFunc(c.Values, func(want string) bool { return v == want })
	case slices.Contains(listOf(v), any(c.Values[0])):
		return true
	}
	m[name] = append(slices.Clone(listOf(v)), c.Values[0])
	at := slices.IndexFunc(params, func(p *contract.Param) bool { return p.Name == name })
	return coverBy(params[at].Within, m, c.Values[0])
}

// coverBy adds a record with a text to the list that within names as "list.field", and reports whether it could. Other forms need none.
func coverBy(within string, m map[string]any, text any) bool {
	list, field, ok := strings.Cut(within, ".")
	records := listOf(m[list])
	if !ok || slices.ContainsFunc(records, func(r any) bool { return r.(map[string]any)[field] == text }) {
		return true
	}
	if len(records) == 0 {
		return false
	}
	one := maps.Clone(records[0].(map[string]any))
	one[field] = text
	m[list] = append(slices.Clone(records), one)
	return true
}
