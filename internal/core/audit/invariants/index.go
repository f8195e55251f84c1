package invariants

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// families is an index of the subject patterns in all rules of a space. It finds the patterns that overlap a grant.
type families struct {
	index   [subject.Sub + 1]index
	domains index // families in the API of a JetStream domain, which few entries reach
}

func (all *families) add(f *Family) {
	if f.Dir == subject.Pub && strings.HasPrefix(string(f.Pattern), subject.DomainAPI) {
		all.domains.add(&waiting{family: f, tokens: string(f.Pattern)})
	} else {
		all.index[f.Dir].add(&waiting{family: f, tokens: string(f.Pattern)})
	}
}

// selection restricts the index to some of the rules.
type selection struct {
	*families
	wanted []bool // indexed by Rule.number
}

func (rules *Rules) selection(wanted func(*Rule) bool) *selection {
	s := &selection{&rules.indexed, make([]bool, len(rules.All))}
	for i, r := range rules.All {
		if s.wanted[i] = r.kind.entry != nil && wanted(r); s.wanted[i] && !r.indexed {
			r.indexed = true
			for _, f := range r.Subjects {
				s.add(f)
			}
		}
	}
	return s
}

// near appends the families that overlap a grant, in the order of the rules.
func (s *selection) near(found []*Family, g subject.Grant) []*Family {
	found = s.index[g.Dir].overlapping(found, string(g.Wide()))
	if g.Dir == subject.Pub && subject.OfDomain(g.Pattern) {
		found = s.domains.overlapping(found, string(g.Pattern))
	}
	found = slices.DeleteFunc(found, func(f *Family) bool { return !s.wanted[f.rule.number] })
	slices.SortFunc(found, func(a, b *Family) int { return a.order - b.order })
	return found
}

// index is a trie of families, with one token per node. A branch grows when it is first searched, because one user visits few of them.
type index struct {
	token string
	all   []*index          // all children
	next  map[string]*index // children by token; nil for a node with few children, to save memory
	star  *index
	rest  []*Family // families that continue with ">"
	ends  []*Family // families that end at this node

	unsorted *waiting
}

// waiting is a list of the families that have reached a node, each with the tokens that it has left.
type waiting struct {
	family *Family
	tokens string
	next   *waiting
}

func (x *index) add(w *waiting) {
	w.next = x.unsorted
	x.unsorted = w
}

// sort moves the waiting families one token further.
func (x *index) sort() {
	for x.unsorted != nil {
		w := x.unsorted
		x.unsorted = w.next
		token, rest, _ := strings.Cut(w.tokens, ".")
		switch {
		case w.tokens == "":
			x.ends = append(x.ends, w.family)
		case token == ">":
			x.rest = append(x.rest, w.family)
		default:
			next := x.after(token)
			if next == nil {
				next = x.grow(token)
			}
			w.tokens = rest
			next.add(w)
		}
	}
}

func (x *index) after(token string) *index {
	if x.next != nil {
		return x.next[token]
	}
	for _, next := range x.all {
		if next.token == token {
			return next
		}
	}
	return nil
}

func (x *index) grow(token string) *index {
	const few = 8
	next := &index{token: token}
	if x.all = append(x.all, next); token == "*" {
		x.star = next
	}
	if len(x.all) > few {
		if x.next == nil {
			x.next = map[string]*index{}
		}
		for _, n := range x.all[len(x.next):] {
			x.next[n.token] = n
		}
	}
	return next
}

// overlapping appends the families below x that overlap the remaining tokens of a pattern.
func (x *index) overlapping(found []*Family, pattern string) []*Family {
	if x == nil {
		return found
	}
	x.sort()
	if pattern == "" {
		return append(found, x.ends...)
	}
	found = append(found, x.rest...)
	token, rest, _ := strings.Cut(pattern, ".")
	if token != "*" && token != ">" {
		return x.star.overlapping(x.after(token).overlapping(found, rest), rest)
	}
	for _, next := range x.all {
		if found = next.overlapping(found, rest); token == ">" {
			found = next.overlapping(found, ">")
		}
	}
	return found
}
