package invariants

import (
	"cmp"
	"fmt"
	"sync"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/checks"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Rule is an invariant with its subjects resolved for one space.
type Rule struct {
	*contract.Invariant
	Subjects  []*Family
	QueueName string

	kind     *Kind
	number   int                // index in [Rules.All]
	indexed  bool               // the rule's families are in Rules.indexed
	within   []compile.Boundary // boundaries of a confined rule that name no parameter
	ofHolder []contract.Bound   // boundaries that depend on the grantee's parameters

	unbounded  map[*contract.Profile][]holding // see [Rules.unbounded]
	ownedByAll *[subject.Sub + 1]index         // see [Rules.ownedWithin]
}

// Family is a set of subjects that a rule covers.
type Family struct {
	Pattern subject.Pattern
	Dir     subject.Dir

	verb  string // the action or JetStream API verb that these subjects belong to
	side  int    // 0 or 1, for a disjoint rule
	rule  *Rule
	order int // position among all families of the space
}

// add adds one Family to the rule for each pattern, and copies its other fields from like.
func (r *Rule) add(like Family, patterns ...subject.Pattern) {
	for _, p := range patterns {
		f := like
		f.Pattern, f.rule = p, r
		r.Subjects = append(r.Subjects, &f)
	}
}

// hit fills in the rule's code, severity, citation and fix.
func (r *Rule) hit(h checks.Hit) checks.Hit {
	h.Code, h.Severity, h.Cite, h.Fix = r.Code, cmp.Or(r.Severity, checks.Error), r.Cite, r.kind.Fix
	h.Guard = r.Pos
	return h
}

// Rules are the rules of one space.
type Rules struct {
	*grantee.Space
	All []*Rule

	binding    map[*contract.Profile]*selection // cache of the rules that apply to each profile
	identities *selection                       // the rules that say which tokens carry parameters
	indexed    families
	families   int
	bounds     map[boundsKey][]compile.Boundary // cache for confined rules, used for holders with a Scope
}

// Resolve resolves invariants for a space. An invariant that cannot be resolved is added to the contract's problems, so that it never
// passes silently.
func Resolve(c *grantee.Contract, space string, invariants ...*contract.Invariant) *Rules {
	rules := &Rules{Space: c.Space(space), binding: map[*contract.Profile]*selection{}, bounds: map[boundsKey][]compile.Boundary{}}
	invariants = slice.Filter(invariants, func(inv *contract.Invariant) bool { return rules.Scope != nil && inv.In(c.Placed.Name) })
	resolved, failures := resolveAll(rules.Space, invariants)
	for i, inv := range invariants {
		if err := failures[i]; err != nil {
			c.Fail(&problem.Problem{Pos: inv.Pos, What: "invariant " + inv.Code + ": " + err.Error()})
		} else {
			rules.add(resolved[i])
		}
	}
	rules.identities = rules.selection(func(r *Rule) bool { return len(r.Tokens) > 0 })
	return rules
}

// resolveAll returns a rule or an error for each invariant. It uses two cores, because each mint of a contract waits for it.
func resolveAll(space *grantee.Space, invariants []*contract.Invariant) ([]*Rule, []error) {
	rules := make([]*Rule, len(invariants))
	failures := make([]error, len(invariants))
	queue := make(chan int, len(invariants))
	for i := range invariants {
		queue <- i
	}
	close(queue)
	work := func(in *grantee.Space) {
		for i := range queue {
			rules[i], failures[i] = resolve(in, invariants[i])
		}
	}
	var second sync.WaitGroup
	if len(invariants) > 1 {
		if scope, err := space.Scope.Fork(); err == nil {
			second.Go(func() { work(&grantee.Space{Name: space.Name, Scope: scope}) })
		}
	}
	work(space)
	second.Wait()
	return rules, failures
}

func resolve(space *grantee.Space, inv *contract.Invariant) (*Rule, error) {
	r := &Rule{Invariant: inv, kind: Kinds[inv.Kind]}
	if r.kind == nil {
		return nil, fmt.Errorf("kind %q is not known; use one of %v", inv.Kind, sorted.Keys(Kinds))
	}
	patterns, err := space.Patterns(inv.Families)
	if err == nil && !inv.Queue.IsZero() {
		r.QueueName, err = space.Scope.Text(inv.Queue)
	}
	if err == nil && r.kind.resolve != nil {
		err = r.kind.resolve(space, r)
	}
	if inv.Kind != contract.Owners { // its subjects belong to actions
		r.addStated(patterns...)
	}
	if err == nil && len(r.Subjects) == 0 && !r.kind.NoSubjects {
		err = fmt.Errorf("%s names no subjects; give it a family or resources", inv.Kind)
	}
	return r, err
}

// addStated adds the patterns to the rule, for the directions (publish, subscribe) that the invariant states.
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
