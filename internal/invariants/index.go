package invariants

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/subject"
)

// selection finds the families of some rules by the grants that overlap them.
type selection struct {
	index   [subject.Sub + 1]index
	domains index // families in the API of a domain, which few entries reach
}

func (rules *Rules) selection(wanted func(*Rule) bool) *selection {
	s := &selection{}
	for _, r := range rules.All {
		if r.kind.entry == nil || !wanted(r) {
			continue
		}
		for _, f := range r.Subjects {
			if f.Dir == subject.Pub && strings.HasPrefix(string(f.Pattern), subject.DomainAPI) {
				s.domains.add(f)
			} else {
				s.index[f.Dir].add(f)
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
	slices.SortFunc(found, func(a, b *Family) int { return a.order - b.order })
	return found
}

// index is a tree of the tokens of families.
type index struct {
	next map[string]*index
	all  []*index // the values of next
	star *index
	rest []*Family // that go on with ">"
	ends []*Family // that end here
}

func (x *index) add(f *Family) {
	for token := range strings.SplitSeq(string(f.Pattern), ".") {
		if token == ">" {
			x.rest = append(x.rest, f)
			return
		}
		if x.next == nil {
			x.next = map[string]*index{}
		}
		if x.next[token] == nil {
			x.next[token] = &index{}
			x.all, x.star = append(x.all, x.next[token]), x.next["*"]
		}
		x = x.next[token]
	}
	x.ends = append(x.ends, f)
}

// overlapping appends the families that share a subject with what is left of a pattern.
func (x *index) overlapping(found []*Family, pattern string) []*Family {
	if x == nil {
		return found
	} else if pattern == "" {
		return append(found, x.ends...)
	}
	found = append(found, x.rest...)
	token, rest, _ := strings.Cut(pattern, ".")
	if token != "*" && token != ">" {
		return x.star.overlapping(x.next[token].overlapping(found, rest), rest)
	}
	for _, next := range x.all {
		if found = next.overlapping(found, rest); token == ">" {
			found = next.overlapping(found, ">")
		}
	}
	return found
}
