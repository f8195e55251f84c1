package subject

import "slices"

// Index finds the patterns of a long list that overlap a pattern. The zero value is empty.
type Index struct {
	next map[string]*Index
	ids  []int // ids of the patterns that end here
}

// Add records a pattern under a number of the caller's choice.
func (x *Index) Add(p Pattern, id int) {
	for _, token := range p.Tokens() {
		if x.next == nil {
			x.next = map[string]*Index{}
		}
		if x.next[token] == nil {
			x.next[token] = &Index{}
		}
		x = x.next[token]
	}
	x.ids = append(x.ids, id)
}

// Overlapping returns the numbers of the patterns that overlap p, in ascending order.
func (x *Index) Overlapping(p Pattern) []int {
	ids := x.collect(p.Tokens(), nil)
	slices.Sort(ids)
	return slices.Compact(ids)
}

func (x *Index) collect(tokens []string, ids []int) []int {
	if x == nil {
		return ids
	}
	if len(tokens) == 0 {
		return append(ids, x.ids...)
	}
	ids = x.next[">"].collect(nil, ids)
	if tokens[0] != "*" && tokens[0] != ">" {
		return x.next["*"].collect(tokens[1:], x.next[tokens[0]].collect(tokens[1:], ids))
	}
	for _, child := range x.next {
		if ids = child.collect(tokens[1:], ids); tokens[0] == ">" {
			ids = child.collect(tokens, ids)
		}
	}
	return ids
}
