package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Input holds the values of a profile's parameters: string, bool, []any and map[string]any, as read from a parameter file or by [ParseSet].
type Input struct {
	Values  map[string]any
	Pos     map[string]problem.Pos // file positions by dotted path; nil for a generated sample
	UserKey string                 // public user key for parameters that default to it; "" leaves them at PlaceholderKey
	Rows    []*contract.Row        // if not nil, they replace the profile's rows; provisioning uses this to split a large credential
}

// PlaceholderKey replaces the user's key in a compile that mints nothing. It is as long as a real public key, so sizes are exact.
const PlaceholderKey = "UAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"

// SpaceParam is the implicit parameter of every profile.
const SpaceParam = "space"

// ParseSet reads repeated "name=value" flags into values, typed by the profile's parameters: a list value is comma-separated,
// an empty one is the empty list, and the last of one name wins. It reports unknown names and shapes that a flag cannot carry.
func ParseSet(p *contract.Profile, flags []string) (map[string]any, error) {
	types := map[string]*contract.Type{}
	for _, param := range parameters(nil, p) {
		types[param.Name] = param.Type
	}
	out := make(map[string]any, len(flags))
	var probs problem.Problems
	for _, f := range flags {
		name, text, ok := strings.Cut(f, "=")
		t := types[name]
		if ok && t == nil && contract.IsName(name) {
			probs = append(probs, &problem.Problem{What: "--set " + name + " names no parameter; the names are " + strings.Join(sorted.Keys(types), ", ")})
			continue
		}
		if !ok || t == nil {
			what := "--set"
			if contract.IsName(name) {
				what += " " + name
			}
			probs = append(probs, &problem.Problem{What: what + " must be name=value, not " + quote(f) + "; the names are " +
				strings.Join(sorted.Keys(types), ", ")})
			continue
		}
		v, err := flagValue(t, text)
		if err != nil {
			probs = append(probs, &problem.Problem{What: "--set " + name + " cannot be " + quote(text) + ": " + err.Error()})
			continue
		}
		out[name] = v
	}
	return out, probs.Err()
}

// Join merges the parameters of several files under their declared names. A parameter given twice, in two files or by name and by alias,
// is an error: the order of flags must not decide which value wins.
func Join(p *contract.Profile, files ...Input) (Input, error) {
	out := Input{Values: map[string]any{}, Pos: map[string]problem.Pos{}}
	type source struct {
		key string
		pos problem.Pos
	}
	given := map[string]source{} // keyed by parameter
	var probs problem.Problems
	for _, f := range files {
		keys := sorted.Keys(f.Values)
		slices.SortStableFunc(keys, func(a, b string) int { return f.Pos[a].Compare(f.Pos[b]) })
		for _, key := range keys {
			name := declaredName(p, key)
			if first, twice := given[name]; twice {
				what := "parameter " + name + " is given twice"
				if first.key != key {
					what += ", as " + first.key + " and as " + key
				}
				probs = append(probs, &problem.Problem{Pos: f.Pos[key], What: what + ", also at " + first.pos.String(), Hint: "leave one of them out"})
				continue
			}
			given[name], out.Values[name] = source{key, f.Pos[key]}, f.Values[key]
		}
		for path, pos := range f.Pos {
			key, rest, _ := strings.Cut(path, ".")
			if rest != "" {
				rest = "." + rest
			}
			out.Pos[declaredName(p, key)+rest] = pos
		}
	}
	return out, probs.Err()
}

// declaredName returns the parameter's name for a key of a file, which may be an alias.
func declaredName(p *contract.Profile, key string) string {
	for _, param := range p.Params {
		if param.Also == key {
			return param.Name
		}
	}
	return key
}

func flagValue(t *contract.Type, text string) (any, error) {
	switch t.Kind {
	case contract.TypeBool:
		if text != "true" && text != "false" {
			return nil, fmt.Errorf("it must be true or false")
		}
		return text == "true", nil
	case contract.TypeList:
		if t.Elem.Kind == contract.TypeRecord {
			return nil, fmt.Errorf("it is a list of records, which a flag cannot contain; use -f FILE")
		}
		list := []any{}
		if text == "" {
			return list, nil
		}
		for _, item := range strings.Split(text, ",") {
			list = append(list, item)
		}
		return list, nil
	case contract.TypeRecord:
		return nil, fmt.Errorf("it is a record, which a flag cannot contain; use -f FILE")
	}
	return text, nil
}
