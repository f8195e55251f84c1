package compile

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/contract"
)

// Fix says how many parameters of a profile a template fixes. What it does not fix is left to the tags of its users.
type Fix string

// How much a template fixes, from what it must to a template for one holder.
const (
	FixLeast Fix = "least" // what decides which rows there are: the space, the member of a family, enumerations, booleans, records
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

// fixAbsent gives every parameter without a value its default, or states that it has none.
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
