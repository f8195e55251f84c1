package invariants

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/subject"
)

// families finds the families of all rules of a space by the grants that overlap them.
type families struct {
	index   [subject.Sub + 1]index
	domains index // families in the API of a domain, which few entries reach
}

func (all *families) add(f *Family) {
	if f.Dir == subject.Pub && strings.HasPrefix(string(f.Pattern), subject.DomainAPI) {
		all.domains.add(f)
	} else {
		all.index[f.Dir].add(f)
	}
}

// selection is the families of some rules.
type selection struct {
	*families
	wanted []bool // by the number of the rule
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

// index is a tree of the tokens of families.
type index struct {
	token string
	all   []*index          // that follow
	next  map[string]*index // the same by token, if they are many: most have one, and a map is large
	star  *index
	rest  []*Family // that go on with ">"
	ends  []*Family // that end here
}

func (x *index) add(f *Family) {
	for token := range strings.SplitSeq(string(f.Pattern), ".") {
		if token == ">" {
			x.rest = append(x.rest, f)
			return
		}
		next := x.after(token)
		if next == nil {
			next = x.grow(token)
		}
		x = next
	}
	x.ends = append(x.ends, f)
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
		return x.star.overlapping(x.after(token).overlapping(found, rest), rest)
	}
	for _, next := range x.all {
		if found = next.overlapping(found, rest); token == ">" {
			found = next.overlapping(found, ">")
		}
	}
	return found
}
