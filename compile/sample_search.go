package compile

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var errReached = errors.New("the goal is reached")

// reachedBy reports whether the values of a scope, which may be nil, reach the goal.
func (g goal) reachedBy(s *Scope) bool {
	return s != nil && errors.Is(s.Each(g.row.Each, g.when, func(*Scope) error { return errReached }), errReached)
}

// search collects the samples of a profile.
type search struct {
	sampler
	profile *contract.Profile
	space   string
	found   []Sample
	scopes  []*Scope // of the first samples; most goals need no more
}

// meetConditions appends samples for the goals that the given ones do not reach.
func (s sampler) meetConditions(p *contract.Profile, space string, samples []Sample) []Sample {
	x := &search{sampler: s, profile: p, space: space, found: samples}
	goals := goalsOf(s.c, p)
	for _, g := range goals {
		if x.reaching(g) == nil {
			x.found = append(x.found, s.reach(p, space, g, math.MaxInt)...)
		}
	}
	allows := slice.Filter(goals, goal.allows)
	all := slices.Concat(x.found, x.shortLists(), x.pairs(allows))
	if s.numbers != nil {
		all = append(all, x.least(allows)...)
	}
	return all
}

// reaching returns the scope of the first sample that reaches a goal, or nil.
func (x *search) reaching(g goal) *Scope {
	for i, sample := range x.found {
		if i == len(x.scopes) {
			topology, _ := x.c.Topology("")
			scope, _ := NewScope(x.c, topology, x.profile, sample.Input) // the caller reports a sample that is not valid
			x.scopes = append(x.scopes, scope)
		}
		if g.reachedBy(x.scopes[i]) {
			return x.scopes[i]
		}
	}
	return nil
}

// shortLists returns samples in which a list that a conditional deny depends on has one element. In a full list, some element always meets
// the deny.
func (x *search) shortLists() (more []Sample) {
	var names []string
	for row := range x.c.RowsOf(x.profile.Name) {
		if !row.Deny {
			continue
		}
		for _, c := range row.When {
			names = append(names, c.Path[0])
			for _, loop := range slice.Filter(row.Each, func(e contract.Each) bool { return e.Path != nil }) {
				names = append(names, loop.Path[0])
			}
		}
	}
	for _, name := range sorted.Set(names) {
		for _, sample := range slice.Filter(x.found, func(s Sample) bool { return len(listOf(s.Input.Values[name])) > 1 }) {
			for i, element := range listOf(sample.Input.Values[name]) {
				values := maps.Clone(sample.Input.Values)
				values[name] = []any{element}
				if x.compiles(x.profile, goal{row: &contract.Row{}}, values) {
					more = append(more, Sample{Name: fmt.Sprintf("%s with only %s.%d", sample.Name, name, i), Input: Input{Values: values},
						Pinned: sorted.Set(sample.Pinned, []string{name})})
				}
			}
		}
	}
	return more
}

// pairs returns samples in which two conditional rows apply that are on the two sides of a disjoint invariant.
func (x *search) pairs(goals []goal) (more []Sample) {
	for _, inv := range slice.Filter(x.c.Invariants, func(inv *contract.Invariant) bool { return len(inv.Between) == 2 }) {
		others := slice.Filter(goals, func(g goal) bool { return x.mayBeOn(inv.Between[1], g) })
		for _, first := range slice.Filter(goals, func(g goal) bool { return x.mayBeOn(inv.Between[0], g) }) {
			for _, second := range others {
				if both, ok := first.beside(x.profile, second); ok && x.reaching(both) == nil {
					more = append(more, x.reach(x.profile, x.space, both, 1)...)
				}
			}
		}
	}
	return more
}

// mayBeOn reports whether the row of a goal may grant something on one side of a disjoint invariant.
func (x *search) mayBeOn(side contract.Side, g goal) bool {
	scope := x.reaching(g)
	if scope == nil || g.row.Op.Kind == "" {
		return false
	}
	var families []subject.Pattern
	if len(side.Verbs) > 0 {
		families = append(families, "$JS.>")
	}
	for _, t := range slices.Concat(side.Publish, side.Subscribe) {
		text, _ := scope.Text(t) // the audit reports an invariant that does not resolve
		families = append(families, subject.Pattern(cmp.Or(text, ">")))
	}
	scope = scope.clone()
	scope.in.Rows = []*contract.Row{g.row}
	return slices.ContainsFunc(rowAccounts(x.c, scope.topology, x.profile, g.row), func(account string) bool {
		grants, _ := Resolve(scope, account) // the caller reports a row that does not compile
		return subject.AnyOverlap(families, slice.Map(grants, func(g Grant) subject.Pattern { return subject.Widen(g.Entry.Pattern) }))
	})
}

// reach changes each of the usual samples so that it reaches a goal, and returns up to most of those that then compile.
func (s sampler) reach(p *contract.Profile, space string, g goal, most int) (found []Sample) {
	stated := map[string]string{} // a subtree must name the user that the conditions name
	maps.Copy(stated, s.stated)
	var named []string
	when := underived(p, g.when)
	for _, c := range when {
		named = append(named, strings.Join(c.Path, ".")+"="+cmp.Or(strings.Join(c.Values, ","), string(c.Kind)))
		if c.Kind == contract.CondEqual && len(c.Path) == 1 {
			stated[c.Path[0]] = c.Values[0]
		}
	}
	s.stated = stated
	for _, sample := range s.samples(p, space) {
		for pick, choices := 0, 1; pick < choices && len(found) < most; pick++ {
			edit := s.edit(p, sample.Input.Values, pick)
			edit.meet(g.row.Each, when)
			choices = max(choices, edit.choices)
			if !s.compiles(p, g, edit.values) {
				continue
			}
			if !slices.ContainsFunc(found, func(o Sample) bool { return reflect.DeepEqual(o.Input.Values, edit.values) }) {
				name := sample.Name + " for " + strings.Join(append([]string{g.row.ID}, named...), " ")
				found = append(found, Sample{Name: name, Input: Input{Values: edit.values}, Pinned: sorted.Set(edit.pinned)})
			}
			break
		}
	}
	return found
}

// compiles reports whether values reach a goal, and give a credential in each topology of its row.
func (s sampler) compiles(p *contract.Profile, g goal, values map[string]any) bool {
	values = maps.Clone(values)
	for name, text := range s.stated { // as the caller of SamplesOf will
		if _, isText := values[name].(string); isText {
			values[name] = text
		}
	}
	for _, t := range slice.Filter(s.c.Topologies, func(t *contract.Topology) bool { return g.row.In(t.Name) }) {
		scope, err := NewScope(s.c, t, p, Input{Values: values})
		if err != nil || !g.reachedBy(scope) {
			return false
		}
		for _, account := range Accounts(s.c, t, p) {
			if _, err := Compile(scope, account); err != nil {
				return false
			}
		}
	}
	return true
}
