package compile

import (
	"iter"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Minimize returns the sorted publish and subscribe lists without the entries that another entry of the same list covers. It never widens
// the set. Queue entries are dropped only as exact duplicates, because next to a plain entry they restrict it (broker-facts P8). A
// direction without an allow gets [ModeNone].
func Minimize(grants []Grant) (pub, sub List) {
	return direction(grants, Pub), direction(grants, Sub)
}

func direction(grants []Grant, dir Dir) List {
	return newList(reduce(listed(grants, dir, false)), reduce(listed(grants, dir, true)))
}

// newList returns a List of the entries, with ModeNone if nothing is allowed.
func newList(allow, deny []Entry) List {
	if len(allow) == 0 {
		return List{Mode: ModeNone, Allow: []Entry{}, Deny: []Entry{}}
	}
	return List{Mode: ModePatterns, Allow: allow, Deny: deny}
}

// candidate is an entry that minimizing may keep or drop.
type candidate struct {
	entry   subject.Entry
	rows    []string
	covered bool // another entry covers this one
	covers  bool // this entry covers another one
}

// reduce drops the covered entries of a sorted list. The rows of a dropped entry go to the first remaining entry that covers it. Such an
// entry exists, because distinct patterns never cover each other.
func reduce(list []*candidate) []Entry {
	if len(list) > shortList {
		return reduceByIndex(list)
	}
	for i, wide := range list {
		if !wide.covered { // otherwise a wider entry marks everything that this one covers
			for c := range coveredBy(list, i) {
				c.covered, wide.covers = true, true
			}
		}
	}
	for i, wide := range list {
		if wide.covers && !wide.covered {
			for c := range coveredBy(list, i) {
				wide.rows, c.rows = append(wide.rows, c.rows...), nil
			}
		}
	}
	return entriesOf(slices.DeleteFunc(list, func(c *candidate) bool { return c.covered }))
}

// shortList is the length up to which comparing entries with each other is faster than building an index.
const shortList = 100

// reduceByIndex is reduce for a long list.
func reduceByIndex(list []*candidate) []Entry {
	var plain subject.Table[*candidate]
	for _, c := range list {
		if c.entry.Queue == "" {
			plain.Add(c, c.entry.Pattern)
		}
	}
	for _, c := range list {
		c.covered = c.entry.Queue == "" && len(plain.Covering(c.entry.Pattern)) > 1 // an entry covers itself
	}
	for _, c := range list {
		if c.covered {
			wide := slice.Find(plain.Covering(c.entry.Pattern), func(wide *candidate) bool { return !wide.covered })
			wide.rows = append(wide.rows, c.rows...)
		}
	}
	return entriesOf(slices.DeleteFunc(list, func(c *candidate) bool { return c.covered }))
}

// coveredBy yields the entries without a queue that list[i] covers. They all start with the text before its first wildcard, so in a sorted list
// they are among its neighbours.
func coveredBy(list []*candidate, i int) iter.Seq[*candidate] {
	return func(yield func(*candidate) bool) {
		wide := list[i].entry
		wildcard := strings.IndexByte(string(wide.Pattern), '*')
		if wildcard < 0 {
			wildcard = strings.IndexByte(string(wide.Pattern), '>')
		}
		if wildcard < 0 || wide.Queue != "" {
			return
		}
		prefix := string(wide.Pattern[:wildcard])
		for _, step := range [...]int{-1, 1} {
			for j := i + step; j >= 0 && j < len(list) && strings.HasPrefix(string(list[j].entry.Pattern), prefix); j += step {
				if c := list[j]; c.entry.Queue == "" && subject.Covers(wide.Pattern, c.entry.Pattern) && !yield(c) {
					return
				}
			}
		}
	}
}

// entriesOf converts candidates to entries with sorted, unique rows.
func entriesOf(list []*candidate) []Entry {
	entries := make([]Entry, len(list))
	for i, k := range list {
		slices.Sort(k.rows)
		entries[i] = Entry{Pattern: string(k.entry.Pattern), Queue: k.entry.Queue, Rows: slices.Compact(k.rows)}
	}
	return entries
}

// listed returns the sorted, distinct entries of one list: publish or subscribe, allow or deny.
func listed(grants []Grant, dir Dir, deny bool) []*candidate {
	n := 0
	for i := range grants {
		if grants[i].Dir == dir && grants[i].Deny == deny {
			n++
		}
	}
	backing := make([]candidate, 0, n)
	for i := range grants {
		if g := &grants[i]; g.Dir == dir && g.Deny == deny {
			backing = append(backing, candidate{entry: g.Entry, rows: g.Rows[:len(g.Rows):len(g.Rows)]})
		}
	}
	return distinct(backing)
}

// distinct sorts entries and merges duplicates.
func distinct(all []candidate) []*candidate {
	list := make([]*candidate, len(all))
	for i := range all {
		list[i] = &all[i]
	}
	slices.SortFunc(list, func(a, b *candidate) int {
		if order := strings.Compare(string(a.entry.Pattern), string(b.entry.Pattern)); order != 0 {
			return order
		}
		return strings.Compare(a.entry.Queue, b.entry.Queue)
	})
	out := list[:0]
	for _, c := range list {
		if n := len(out); n > 0 && out[n-1].entry == c.entry {
			out[n-1].rows = append(out[n-1].rows, c.rows...)
			continue
		}
		out = append(out, c)
	}
	return out
}
