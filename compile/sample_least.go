package compile

import (
	"maps"
	"reflect"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// least returns, for each goal that depends on the elements of a list, a sample with only the elements that it needs. A full list asks for
// everything, which hides a row that grants one thing to those who ask for another.
func (x *search) least(goals []goal) (more []Sample) {
	for _, g := range goals {
		onElements := func(c contract.Cond) bool {
			return c.Kind == contract.CondHas || c.Kind == contract.CondAny || slices.ContainsFunc(g.row.Each, func(e contract.Each) bool {
				return e.Path != nil && e.As == c.Path[0]
			})
		}
		if !slices.ContainsFunc(g.row.When, onElements) {
			continue
		}
		from := x.reaching(g)
		if from == nil {
			continue
		}
		sample := x.found[slices.Index(x.scopes, from)]
		values := contract.EditParams(sample.Input.Values, func(_ string, v any) any { return v })
		reached := func() bool {
			scope, err := NewScope(x.c, from.topology, x.profile, Input{Values: values})
			return err == nil && g.reachedBy(scope)
		}
		shorten(values, reached)
		known := slices.ContainsFunc(more, func(s Sample) bool { return reflect.DeepEqual(s.Input.Values, values) })
		if !known && x.compiles(x.profile, g, values) {
			more = append(more, Sample{Name: "least for " + g.row.ID, Input: Input{Values: values}, Pinned: sample.Pinned})
		}
	}
	return more
}

// shorten takes elements out of the lists in a record for as long as holds is true. Short values are quicker to try, so it tries them first.
func shorten(record any, holds func() bool) {
	fields, _ := record.(map[string]any)
	whole := maps.Clone(fields)
	lists := slice.Filter(sorted.Keys(fields), func(name string) bool { return len(listOf(fields[name])) > 0 })
	if !keepOne(fields, lists, holds) {
		maps.Copy(fields, whole)
		for dropElements(fields, lists, holds) { // a list that is within another must be shortened first
		}
	}
	for _, value := range sorted.Values(fields) {
		for _, inner := range append([]any{value}, listOf(value)...) {
			shorten(inner, holds)
		}
	}
}

// keepOne empties the lists of a record but for at most one element, and reports whether it found a way that holds.
func keepOne(fields map[string]any, lists []string, holds func() bool) bool {
	whole := maps.Clone(fields)
	for _, name := range lists {
		fields[name] = []any{}
	}
	if len(lists) == 0 || holds() {
		return true
	}
	for _, name := range lists {
		for _, element := range listOf(whole[name]) {
			if fields[name] = []any{element}; holds() {
				return true
			}
		}
		fields[name] = []any{}
	}
	return false
}

// dropElements takes out the elements that are not needed, many at a time. It reports whether there were any.
func dropElements(fields map[string]any, lists []string, holds func() bool) (dropped bool) {
	for _, name := range lists {
		list := listOf(fields[name])
		for size := len(list); size > 0; size /= 2 {
			for at := 0; at+size <= len(list); {
				rest := slices.Delete(slices.Clone(list), at, at+size)
				if fields[name] = rest; holds() {
					list = rest
					dropped = true
				} else {
					fields[name] = list
					at += size
				}
			}
		}
	}
	return dropped
}
