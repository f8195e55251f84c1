package invariants

import (
	"cmp"
	"fmt"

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
	number   int                // in [Rules.All]
	indexed  bool               // a selection has wanted it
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

	binding    map[*contract.Profile]*selection // the rules that bind each profile, once it is met
	identities *selection                       // the rules that say which tokens carry parameters
	indexed    families
	families   int
	bounds     map[boundsKey][]compile.Boundary // of confined rules, for holders that were compiled here
}

// Resolve resolves invariants for a space. One that cannot be resolved is a problem of the contract, not a pass.
func Resolve(c *holder.Contract, space string, invariants ...*contract.Invariant) *Rules {
	rules := &Rules{Space: c.Space(space), binding: map[*contract.Profile]*selection{}, bounds: map[boundsKey][]compile.Boundary{}}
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
	rules.identities = rules.selection(func(r *Rule) bool { return len(r.Tokens) > 0 })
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
	r.number, rules.All = len(rules.All), append(rules.All, r)
	for _, f := range r.Subjects {
		rules.families++
		f.order = rules.families
	}
}
