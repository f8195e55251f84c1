package compile

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Alternative is an input with one change that may make the permission set smaller.
type Alternative struct {
	Text    string // the change, in the syntax of a parameter file: "reads: mediated"
	Changed int    // how many values differ
	Input   Input
}

// Choices returns alternatives to an input. Each makes one change: it picks another value of an enum, turns off a boolean, or turns on a
// boolean field in the records of a list, together with the fields that this boolean needs.
func Choices(p *contract.Profile, in Input) []Alternative {
	var out []Alternative
	for _, param := range p.Params {
		for _, v := range otherChoices(param, in.Values[param.Name]) {
			out = append(out, Alternative{fmt.Sprintf("%s: %v", param.Name, v), 1, with(in, param.Name, v)})
		}
		if param.Type.Kind == contract.TypeList && param.Type.Elem.Kind == contract.TypeRecord {
			out = append(out, flags(param, in)...)
		}
	}
	return out
}

func otherChoices(param *contract.Param, have any) []any {
	if have == nil {
		have = param.Default
	}
	var out []any
	switch param.Type.Kind {
	case contract.TypeEnum:
		for _, v := range param.Type.Enum {
			if v != have {
				out = append(out, v)
			}
		}
	case contract.TypeBool:
		if have == true {
			out = append(out, false)
		}
	}
	return out
}

// with returns a copy of the input with one parameter replaced. It drops the positions, which describe the original.
func with(in Input, name string, v any) Input {
	values := maps.Clone(in.Values)
	values[name] = v
	return Input{Values: values, UserKey: in.UserKey}
}

// Shorter returns the input without the n largest elements of a list parameter, and the text of the largest.
func Shorter(in Input, list string, n int) (Input, string) {
	have := listOf(in.Values[list])
	order := make([]int, len(have))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return len(fmt.Sprint(have[b])) - len(fmt.Sprint(have[a])) })
	largest := fmt.Sprint(have[order[0]])
	if record, ok := have[order[0]].(map[string]any); ok { // name a record by its first string field
		for _, key := range sorted.Keys(record) {
			if text, ok := record[key].(string); ok {
				largest = text
				break
			}
		}
	}
	rest := []any{}
	for _, i := range slices.Sorted(slices.Values(order[min(n, len(order)):])) {
		rest = append(rest, have[i])
	}
	return with(in, list, rest), largest
}

// Lists returns the length of each non-empty list parameter of an input.
func Lists(p *contract.Profile, in Input) map[string]int {
	out := map[string]int{}
	for _, param := range p.Params {
		if n := len(listOf(in.Values[param.Name])); n > 0 && param.Type.Kind == contract.TypeList {
			out[param.Name] = n
		}
	}
	return out
}

// flags returns one alternative for each boolean field that has "needs" conditions. It turns the field on in every record that allows it.
func flags(param *contract.Param, in Input) []Alternative {
	var out []Alternative
	fields := param.Type.Elem.Record.Fields
	for _, f := range fields {
		if f.Type.Kind != contract.TypeBool || len(f.Needs) == 0 {
			continue
		}
		changed, list := 0, []any{}
		for _, v := range listOf(in.Values[param.Name]) {
			record, ok := v.(map[string]any)
			if ok && record[f.Name] != true {
				if on := turnedOn(fields, f, record); on != nil {
					changed++
					v = on
				}
			}
			list = append(list, v)
		}
		if changed > 0 {
			text := fmt.Sprintf("%s: true in %d of %s (%s)", f.Name, changed, param.Name, needs(f))
			out = append(out, Alternative{text, changed, with(in, param.Name, list)})
		}
	}
	return out
}

// needs describes the conditions under which a flag may be turned on.
func needs(f *contract.Param) string {
	var out []string
	for _, c := range f.Needs {
		out = append(out, strings.TrimSpace(fmt.Sprintf("%s %s %s", strings.Join(c.Path, "."), c.Kind, strings.Join(c.Values, ", "))))
	}
	return "each needs: " + strings.Join(out, "; ")
}

// turnedOn returns a copy of the record with the flag set and the other fields adjusted to the flag's needs, or nil if that is impossible.
// Lists inside nested records are moved up into the outer record's list of the same name.
func turnedOn(fields []*contract.Param, flag *contract.Param, record map[string]any) map[string]any {
	m := maps.Clone(record)
	for _, f := range fields {
		if m[f.Name] == nil && f.Type.Kind == contract.TypeList && f.Within != "" {
			m[f.Name] = []any{}
		}
	}
	m[flag.Name] = true
	for _, f := range fields {
		if f.Type.Kind == contract.TypeList && f.Type.Elem.Kind == contract.TypeRecord {
			hoist(fields, m, f)
		}
	}
	agree(fields, m)
	if m[flag.Name] != true {
		return nil
	}
	return m
}

// hoist moves the lists inside the records of list up into the lists of the same name in m.
func hoist(fields []*contract.Param, m map[string]any, list *contract.Param) {
	for _, own := range fields {
		if own.Type.Kind != contract.TypeList || own.Within != "" || !slices.ContainsFunc(list.Type.Elem.Record.Fields, func(f *contract.Param) bool {
			return f.Name == own.Name && f.Type.Kind == contract.TypeList && f.Type.Elem.Kind == own.Type.Elem.Kind
		}) {
			continue
		}
		union, records := slices.Clone(listOf(m[own.Name])), []any{}
		for _, v := range listOf(m[list.Name]) {
			record, ok := v.(map[string]any)
			if !ok {
				return // the binder reports the malformed element
			}
			for _, e := range listOf(record[own.Name]) {
				if !slices.ContainsFunc(union, func(have any) bool { return reflect.DeepEqual(have, e) }) {
					union = append(union, e)
				}
			}
			record = maps.Clone(record)
			delete(record, own.Name)
			records = append(records, record)
		}
		m[own.Name], m[list.Name] = union, records
	}
}
