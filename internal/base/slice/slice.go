// Package slice has the few functions on slices that the standard library lacks.
package slice

import (
	"slices"
	"strings"
)

// Map returns the result of f for each item, or nil if there is no item.
func Map[A, B any](list []A, f func(A) B) []B {
	out := slices.Grow([]B(nil), len(list))
	for _, item := range list {
		out = append(out, f(item))
	}
	return out
}

// Filter returns the items for which keep is true, or nil if there is none. It leaves the list as it is.
func Filter[T any](list []T, keep func(T) bool) (kept []T) {
	for _, item := range list {
		if keep(item) {
			kept = append(kept, item)
		}
	}
	return kept
}

// Find returns the first item that matches, or nil.
func Find[T any](list []*T, match func(*T) bool) *T {
	if i := slices.IndexFunc(list, match); i >= 0 {
		return list[i]
	}
	return nil
}

// AppendNew appends the values that the list does not have yet.
func AppendNew[T comparable](list []T, values ...T) []T {
	for _, v := range values {
		if !slices.Contains(list, v) {
			list = append(list, v)
		}
	}
	return list
}

// Group sorts the items into lists by their keys. Each list keeps the order of the items.
func Group[T any, K comparable](list []T, key func(T) K) map[K][]T {
	groups := map[K][]T{}
	for _, item := range list {
		k := key(item)
		groups[k] = append(groups[k], item)
	}
	return groups
}

// After returns the rest of the first string that starts with prefix, or "".
func After(list []string, prefix string) string {
	for _, s := range list {
		if rest, has := strings.CutPrefix(s, prefix); has {
			return rest
		}
	}
	return ""
}
