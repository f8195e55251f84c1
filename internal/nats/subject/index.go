package subject

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// Index finds the patterns of a long list that overlap a pattern. The zero value is empty.
type Index struct {
	next       map[string]*Index
	star, full *Index // next["*"] and next[">"], which every search needs
	ids        []int  // ids of the patterns that end here
}

// Add records a pattern under a number of the caller's choice.
func (x *Index) Add(p Pattern, id int) {
	for _, token := range p.Tokens() {
		if x.next == nil {
			x.next = map[string]*Index{}
		}
		if x.next[token] == nil {
			x.next[token] = &Index{}
			x.star, x.full = x.next["*"], x.next[">"]
		}
		x = x.next[token]
	}
	x.ids = append(x.ids, id)
}

// Overlapping returns the numbers of the patterns that overlap p, in ascending order.
func (x *Index) Overlapping(p Pattern) []int {
	ids := x.collect(string(p), true, nil)
	slices.Sort(ids)
	return slices.Compact(ids)
}

// collect appends the ids below x that overlap the rest of a pattern. If more is false, the pattern has ended.
func (x *Index) collect(text string, more bool, ids []int) []int {
	if x == nil {
		return ids
	}
	if !more {
		return append(ids, x.ids...)
	}
	token, rest, more := cut(text)
	ids = x.full.collect("", false, ids)
	if token != "*" && token != ">" {
		return x.star.collect(rest, more, x.next[token].collect(rest, more, ids))
	}
	for _, child := range x.next {
		ids = child.collect(rest, more, ids)
		if token == ">" {
			ids = child.collect(text, true, ids)
		}
	}
	return ids
}

// Covering returns the numbers of the patterns that cover p, in ascending order. Unlike Overlapping, it is fast for any wildcard in p.
func (x *Index) Covering(p Pattern) []int {
	ids := x.covering(string(p), nil)
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (x *Index) covering(text string, ids []int) []int {
	if x == nil {
		return ids
	}
	if text == "" {
		return append(ids, x.ids...)
	}
	token, rest, _ := cut(text)
	if ids = x.next[">"].covering("", ids); token == ">" {
		return ids
	}
	if token != "*" {
		ids = x.next[token].covering(rest, ids)
	}
	return x.next["*"].covering(rest, ids)
}

// Table finds values by their patterns. Its results are in the order of Add, and have each value once. The zero value is empty.
type Table[T any] struct {
	index  Index
	values []T
}

// Add records a value under some patterns.
func (t *Table[T]) Add(value T, patterns ...Pattern) {
	for _, p := range patterns {
		t.index.Add(p, len(t.values))
	}
	t.values = append(t.values, value)
}

// Overlapping returns the values that have a pattern which overlaps one of the patterns.
func (t *Table[T]) Overlapping(patterns ...Pattern) []T {
	var ids []int
	for _, p := range patterns {
		ids = t.index.collect(string(p), true, ids)
	}
	return t.at(ids)
}

// Covering returns the values that have a pattern which covers p.
func (t *Table[T]) Covering(p Pattern) []T { return t.at(t.index.covering(string(p), nil)) }

func (t *Table[T]) at(ids []int) (values []T) {
	for _, id := range distinct(ids) {
		values = append(values, t.values[id])
	}
	return values
}

// distinct sorts ids and drops repeats. Inlined or generic, the sort would be compiled again in every package that uses a Table.
//
//go:noinline
func distinct(ids []int) []int {
	slices.Sort(ids)
	return slices.Compact(ids)
}

// TableOf returns a table whose values are the patterns themselves.
func TableOf(patterns []Pattern) *Table[Pattern] {
	t := &Table[Pattern]{}
	for _, p := range patterns {
		t.Add(p, p)
	}
	return t
}

// In puts the name of an account before a pattern, so that one Table can keep many accounts apart.
func (p Pattern) In(account string) Pattern { return Pattern(account+".") + p }

// InAccount is [Pattern.In] for a list.
func InAccount(account string, patterns ...Pattern) []Pattern {
	return slice.Map(patterns, func(p Pattern) Pattern { return p.In(account) })
}
