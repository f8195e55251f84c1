package compile

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/contract"
)

// Fix says how many parameters of a profile a template fixes. What it does not fix is left to the tags of its users.
type Fix string

// The values of Fix, from the required minimum to a template for a single holder.
const (
	FixLeast Fix = "least" // the space, family member, enums, booleans and records, which select the rows
	FixLists Fix = "lists" // also every list
	FixAll   Fix = "all"   // everything but the user's own key
)

// Fixed returns the part of a holder's parameters that a template fixes.
func Fixed(p *contract.Profile, values map[string]any, fix Fix) Input {
	out := map[string]any{}
	for name, v := range values {
		at := slices.IndexFunc(p.Params, func(q *contract.Param) bool { return q.Name == name })
		text := at >= 0 && p.Params[at].Type.Kind == contract.TypeScalar
		list := at >= 0 && p.Params[at].Type.Kind == contract.TypeList
		if fix == FixAll || !text && !list || list && fix == FixLists {
			out[name] = v
		}
	}
	delete(out, contract.KeyParam(p))
	if fix == FixAll {
		fixAbsent(p, out)
	}
	return Input{Values: out}
}

// fixAbsent gives each parameter without a value its default, an empty list or contract.Null.
func fixAbsent(p *contract.Profile, values map[string]any) {
	for _, param := range p.Params {
		if _, given := values[param.Name]; given || param.Default == contract.DefaultUserKey {
			continue
		}
		switch {
		case param.Default != nil:
			values[param.Name] = param.Default
		case param.Type.Kind == contract.TypeList:
			values[param.Name] = []any{}
		case param.Optional:
			values[param.Name] = contract.Null{}
		}
	}
}
