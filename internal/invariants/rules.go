package invariants

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/checks"
	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/holder"
	"github.com/cotalctl/cotalctl/internal/subject"
)

// Rule is an invariant with its subjects resolved for one space.
type Rule struct {
	*contract.Invariant
	Subjects  []*Family
	QueueName string

	kind     *Kind
	within   []compile.Boundary // boundaries of a confined rule that name no parameter
	ofHolder []contract.Bound   // those that do
}

// Family is a set of subjects that a rule is about.
type Family struct {
	Pattern subject.Pattern
	Dir     subject.Dir

	verb  string // of the JetStream API, that acts there
	side  int    // of disjoint
	rule  *Rule
	order int // among all families of the space
}

// add appends families that are like a model but for their patterns.
func (r *Rule) add(like Family, patterns ...subject.Pattern) {
	for _, p := range patterns {
		f := like
		f.Pattern, f.rule = p, r
		r.Subjects = append(r.Subjects, &f)
	}
}

// hit completes a violation of the rule.
func (r *Rule) hit(h checks.Hit) checks.Hit {
	h.Code, h.Severity, h.Cite, h.Fix = r.Code, cmp.Or(r.Severity, checks.Error), r.Cite, r.kind.Fix
	return h
}

// Rules are the rules of one space.
type Rules struct {
	*holder.Space
	All []*Rule

	index    [subject.Sub + 1]index
	domains  index // families in the API of a domain, which few entries reach
	families int
	bounds   map[boundsKey][]compile.Boundary // of confined rules, for holders that were compiled here
}

// Resolve resolves invariants for a space. One that cannot be resolved is a problem of the contract, not a pass.
func Resolve(c *holder.Contract, space string, invariants ...*contract.Invariant) *Rules {
	rules := &Rules{Space: c.Space(space), bounds: map[boundsKey][]compile.Boundary{}}
	for _, inv := range invariants {
		if rules.Scope == nil || !inv.In(c.Placed.Name) {
			continue
		}
		if r, err := resolve(rules.Space, inv); err != nil {
			c.Fail(&contract.Problem{Pos: inv.Pos, What: "invariant " + inv.Code + ": " + err.Error()})
		} else {
			rules.add(r)
		}
	}
	return rules
}

func resolve(space *holder.Space, inv *contract.Invariant) (*Rule, error) {
	r := &Rule{Invariant: inv, kind: Kinds[inv.Kind]}
	if r.kind == nil {
		return nil, fmt.Errorf("kind is not known, got %q, want one of %v", inv.Kind, contract.SortedKeys(Kinds))
	}
	patterns, err := space.Patterns(inv.Families)
	if err == nil && !inv.Queue.IsZero() {
		r.QueueName, err = space.Scope.Text(inv.Queue)
	}
	if err == nil && r.kind.resolve != nil {
		err = r.kind.resolve(space, r)
	}
	r.addStated(patterns...)
	if err == nil && len(r.Subjects) == 0 && !r.kind.NoSubjects {
		err = fmt.Errorf("%s names no subjects, want a family or resources", inv.Kind)
	}
	return r, err
}

// addStated adds families in the directions that the invariant states.
func (r *Rule) addStated(patterns ...subject.Pattern) {
	for _, dir := range directions(r.Invariant, r.kind.direction) {
		r.add(Family{Dir: dir}, patterns...)
	}
}

func (rules *Rules) add(r *Rule) {
	rules.All = append(rules.All, r)
	for _, f := range r.Subjects {
		rules.families++
		switch f.order = rules.families; {
		case r.kind.entry == nil:
		case f.Dir == subject.Pub && strings.HasPrefix(string(f.Pattern), subject.DomainAPI):
			rules.domains.add(f)
		default:
			rules.index[f.Dir].add(f)
		}
	}
}

// near appends the families that overlap a grant, in the order of the rules.
func (rules *Rules) near(found []*Family, g subject.Grant) []*Family {
	found = rules.index[g.Dir].overlapping(found, string(g.Wide()))
	if g.Dir == subject.Pub && subject.OfDomain(g.Pattern) {
		found = rules.domains.overlapping(found, string(g.Pattern))
	}
	slices.SortFunc(found, func(a, b *Family) int { return a.order - b.order })
	return found
}

// index is a tree of the tokens of families.
type index struct {
	next map[string]*index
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
			x.star = x.next["*"]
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
	for _, next := range x.next {
		if found = next.overlapping(found, rest); token == ">" {
			found = next.overlapping(found, ">")
		}
	}
	return found
}
