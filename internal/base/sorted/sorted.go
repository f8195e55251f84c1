// Package sorted returns the contents of maps and lists in sorted order, so that output never depends on an accidental order.
package sorted

import (
	"cmp"
	"slices"
)

// Values returns the values of m in key order, so that output does not depend on the map's iteration order.
func Values[V any](m map[string]V) []V {
	out := make([]V, 0, len(m))
	for _, k := range Keys(m) {
		out = append(out, m[k])
	}
	return out
}

// Keys returns the keys of m in order.
func Keys[V any](m map[string]V) []string {
	keys := slices.Grow([]string(nil), len(m)) // one allocation, where slices.Sorted makes several
	for k := range m {
		keys = append(keys, k)
	}
	sortStrings(keys)
	return keys
}

// sortStrings is not inlined, because the sort would then be compiled again in every package that calls Keys.
//
//go:noinline
func sortStrings(list []string) { slices.Sort(list) }

// Set returns the members of the lists in order, each once, or nil if there is none. It leaves the lists as they are.
func Set[T cmp.Ordered](lists ...[]T) []T {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}
