package compile

import (
	"cmp"
	"errors"
	"maps"
	"math"
	"reflect"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// goal is a situation that some sample must be in: the loops of a row have elements for which conditions hold.
type goal struct {
	row  *contract.Row
	when []contract.Cond
}

// goalsOf lists what the samples of a profile must reach: each row with each value that its conditions name. Each allow must also be seen
// where conditional denies do not hold.
func goalsOf(c *contract.Contract, p *contract.Profile) (goals []goal) {
	var denies []*contract.Row
	for row := range c.RowsOf(p.Name) {
		loops := slices.ContainsFunc(row.Each, func(e contract.Each) bool { return len(e.Path) > 1 })
		if len(row.When) == 0 && !loops || Idle(c, p, row) {
			continue
		}
		for _, when := range spelledOut(row.When) {
			goals = append(goals, goal{row, when})
		}
		if row.Deny {
			denies = append(denies, row)
		}
	}
	if denies == nil {
		return goals
	}
	unconditional := goal{row: &contract.Row{ID: denies[0].ID}}
	for _, g := range append(slice.Filter(goals, goal.allows), unconditional) {
		goals = append(goals, g.without(p, denies)...)
	}
	return goals
}

func (g goal) allows() bool { return !g.row.Deny }

// and returns the goal with more conditions, or false if they plainly cannot hold together with its own.
func (g goal) and(more ...contract.Cond) (goal, bool) {
	return goal{g.row, slices.Concat(more, g.when)}, !contradicts(g.when, more)
}

// beside returns the goal that two rows apply at once. It follows the loops of only one.
func (g goal) beside(p *contract.Profile, other goal) (goal, bool) {
	if len(other.row.Each) > len(g.row.Each) {
		g, other = other, g
	}
	both, ok := g.and(onParams(p, other.when)...)
	return both, ok && g.row != other.row
}

// without returns goals in which each of the denies fails, and goals in which as many as possible fail at once.
func (g goal) without(p *contract.Profile, denies []*contract.Row) (goals []goal) {
	const most = 32
	jointly := []goal{g}
	for _, deny := range denies {
		ways := opposites(p, onParams(p, deny.When))
		lift := func(from goal) (lifted []goal) {
			for _, way := range ways {
				if more, ok := from.and(way); ok {
					lifted = append(lifted, more)
				}
			}
			return lifted
		}
		var next []goal
		for _, from := range jointly {
			switch lifted := lift(from); {
			case contradicts(from.when, deny.When): // it fails already
				next = append(next, from)
			case lifted == nil: // it cannot fail together with the earlier ones, but may with the later ones
				next = append(append(next, from), lift(g)...)
			default:
				next = append(next, lifted...)
			}
		}
		goals = append(goals, lift(g)...)
		jointly = next[:min(len(next), most)]
	}
	return append(goals, jointly...)
}

// onParams returns the conditions that do not depend on a loop.
func onParams(p *contract.Profile, conds []contract.Cond) []contract.Cond {
	return slice.Filter(underived(p, conds), func(c contract.Cond) bool { return p.TypeOf(c.Path[0]) != nil })
}

// maxCombinations limits the combinations of the values in a row's conditions. With more, each value is only tried at least once.
const maxCombinations = 256

// spelledOut returns one list of conditions for each combination of the values that "in" offers.
func spelledOut(conds []contract.Cond) [][]contract.Cond {
	out := [][]contract.Cond{nil}
	for _, c := range conds {
		options := []contract.Cond{c}
		switch c.Kind {
		case contract.CondIn:
			options = slice.Map(c.Values, func(v string) contract.Cond { return equalTo(c.Path, v) })
		case contract.CondAny:
			options = slice.Map(spelledOut(c.Sub), func(sub []contract.Cond) contract.Cond { return contract.Cond{Path: c.Path, Kind: c.Kind, Sub: sub} })
		}
		var longer [][]contract.Cond
		count, stride := len(out)*len(options), len(out)
		if count > maxCombinations {
			count = max(len(out), len(options))
			stride = 1
		}
		for i := range count {
			longer = append(longer, append(slices.Clip(out[i%len(out)]), options[i/stride%len(options)]))
		}
		out = longer
	}
	return out
}

func equalTo(path []string, value string) contract.Cond {
	return contract.Cond{Path: path, Kind: contract.CondEqual, Values: []string{value}}
}

// opposites returns conditions, each of which makes one of conds fail.
func opposites(p *contract.Profile, conds []contract.Cond) (out []contract.Cond) {
	for _, c := range conds {
		var others []string
		switch t := p.TypeOf(strings.Join(c.Path, ".")); {
		case t == nil || c.Kind == contract.CondPresent:
		case t.Kind == contract.TypeBool:
			others = []string{"false", "true"}
		case t.Kind == contract.TypeEnum:
			others = t.Enum
		case t.Kind == contract.TypeRecord:
			others = sorted.Keys(t.Record.Cases)
		case t.Kind == contract.TypeScalar:
			others = []string{SampleText(t.Grammar, 0), SampleText(t.Grammar, len(c.Values))}
		}
		others = slice.Filter(others, func(v string) bool { return !slices.Contains(c.Values, v) })
		switch {
		case c.Kind == contract.CondAbsent:
			out = append(out, contract.Cond{Path: c.Path, Kind: contract.CondPresent})
		case len(others) == 0:
			out = append(out, contract.Cond{Path: c.Path, Kind: contract.CondAbsent})
		default:
			out = append(out, slice.Map(others, func(v string) contract.Cond { return equalTo(c.Path, v) })...)
		}
	}
	return out
}

// contradicts reports whether two lists plainly cannot hold together. That only saves the search for values.
func contradicts(a, b []contract.Cond) bool {
	for _, x := range a {
		for _, y := range b {
			differ := x.Kind == contract.CondEqual && y.Kind == contract.CondEqual && x.Values[0] != y.Values[0]
			oneAbsent := (x.Kind == contract.CondAbsent) != (y.Kind == contract.CondAbsent)
			if slices.Equal(x.Path, y.Path) && (differ || oneAbsent) {
				return true
			}
		}
	}
	return false
}

var errReached = errors.New("the goal is reached")

// reachedBy reports whether the values of a scope, which may be nil, reach the goal.
func (g goal) reachedBy(s *Scope) bool {
	return s != nil && errors.Is(s.Each(g.row.Each, g.when, func(*Scope) error { return errReached }), errReached)
}

// meetConditions appends samples for the goals that the given ones do not reach.
func (s sampler) meetConditions(p *contract.Profile, space string, samples []Sample) []Sample {
	topology, _ := s.c.Topology("")
	var scopes []*Scope // of the first samples; most goals need no more
	reached := func(g goal) bool {
		for i, sample := range samples {
			if i == len(scopes) {
				scope, _ := NewScope(s.c, topology, p, sample.Input) // the caller reports a sample that is not valid
				scopes = append(scopes, scope)
			}
			if g.reachedBy(scopes[i]) {
				return true
			}
		}
		return false
	}
	goals := goalsOf(s.c, p)
	for _, g := range goals {
		if !reached(g) {
			samples = append(samples, s.reach(p, space, g, math.MaxInt)...)
		}
	}
	if !slices.ContainsFunc(s.c.Invariants, func(inv *contract.Invariant) bool { return len(inv.Between) > 0 }) {
		return samples
	}
	var ofPairs []Sample // an invariant compares two grants, so each two conditional rows must meet in one sample
	goals = slice.Filter(goals, goal.allows)
	for i, first := range goals {
		for _, second := range goals[:i] {
			if both, ok := first.beside(p, second); ok && !reached(both) {
				ofPairs = append(ofPairs, s.reach(p, space, both, 1)...)
			}
		}
	}
	return append(samples, ofPairs...)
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

// underived replaces each condition on the text of a derived name by conditions on the parameters that it is made of.
func underived(p *contract.Profile, conds []contract.Cond) (out []contract.Cond) {
	for _, c := range conds {
		at := slices.IndexFunc(p.Derive, func(d contract.Derive) bool { return d.Name == c.Path[0] })
		if at < 0 || c.Kind != contract.CondEqual {
			out = append(out, c)
			continue
		}
		text := p.Derive[at].Text
		parts, _ := contract.Match(text, c.Values[0])
		for i, part := range parts {
			out = append(out, underived(p, []contract.Cond{equalTo(text.Paths()[i], part)})...)
		}
	}
	return out
}
