package compile

import (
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
		needs := slices.Clone(deny.When)
		for _, loop := range slice.Filter(deny.Each, func(e contract.Each) bool { return e.Path != nil }) {
			needs = append(needs, contract.Cond{Path: loop.Path, Kind: contract.CondPresent})
		}
		ways := opposites(p, onParams(p, needs))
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
