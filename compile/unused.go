package compile

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Unused reports the records in list parameters that granted nothing in the last compile, because they met the conditions of no row that
// iterates over them. In a user's input such a record is almost certainly a mistake.
func (s *Scope) Unused() error {
	var probs problem.Problems
	for _, name := range sorted.Keys(s.params) {
		probs = s.unused(probs, s.params[name])
	}
	return probs.Err()
}

func (s *Scope) unused(probs problem.Problems, v *value) problem.Problems {
	switch {
	case v == nil || len(probs) >= maxProblems:
	case v.record != nil && v.path != "" && v.iterated && !v.used:
		return append(probs, &problem.Problem{Pos: v.pos, What: "parameter " + v.path + " grants nothing",
			Hint: cmp.Or(s.nearest(v), "it meets the conditions of no row")})
	case v.isList:
		for _, e := range v.list {
			probs = s.unused(probs, e)
		}
	default:
		for _, name := range sorted.Keys(v.fields) {
			probs = s.unused(probs, v.fields[name])
		}
	}
	return probs
}

// maxCauses limits the causes that a hint names.
const maxCauses = 3

// near describes the conditions that keep a row, or a lifecycle's durable, from applying to a record.
type near struct {
	ids   []string
	met   int // number of conditions met
	lacks []lack
}

type lack struct {
	at   string // relative to the record; "": the record itself
	kind contract.CondKind
	want []string
}

// nearest describes the unmet conditions of the rows that come closest to applying to a record. It returns "" if no row iterates over the
// record.
func (s *Scope) nearest(v *value) string {
	var all []near
	try := func(id string, each []contract.Each, when []contract.Cond) {
		f := finder{of: v, when: when}
		if f.each(s, each, false); f.found {
			f.best.ids = []string{id}
			all = append(all, f.best)
		}
	}
	for row := range granting(s.c, s.topology, s.profile) {
		if !row.Deny {
			try(row.ID, row.Each, row.When)
		}
	}
	for _, l := range sorted.Keys(s.c.Lifecycles) {
		for _, d := range s.c.Lifecycles[l].Durables {
			if s.c.Lifecycles[l].Profile == s.profile.Name {
				try("durable "+d.Consumer, d.Each, d.When)
			}
		}
	}
	texts := slice.Map(closest(all), near.String)
	slices.Sort(texts)
	return strings.Join(texts, "; ")
}

// closest returns the rows with the lowest cost, those with the most conditions met first. A row with no condition met is left out, unless
// that is true of all rows. Rows that want different values of one field are merged.
func closest(all []near) []near {
	if len(all) == 0 {
		return nil
	}
	slices.SortStableFunc(all, func(a, b near) int {
		return cmp.Or(cmp.Compare(a.cost(), b.cost()), cmp.Compare(b.met, a.met))
	})
	var out []near
	for _, n := range all {
		if n.cost() > all[0].cost() || n.met == 0 && all[0].met > 0 {
			continue
		}
		i := slices.IndexFunc(out, func(o near) bool {
			return len(n.lacks) == 1 && len(o.lacks) == 1 && o.lacks[0].at == n.lacks[0].at && o.lacks[0].kind == n.lacks[0].kind
		})
		switch {
		case i >= 0:
			out[i].ids = append(out[i].ids, n.ids...)
			out[i].lacks[0].want = append(out[i].lacks[0].want, n.lacks[0].want...)
		case len(out) < maxCauses:
			out = append(out, n)
		}
	}
	return out
}

// cost counts the unmet conditions. A condition on the record itself counts twice, because no added field can meet it.
func (n near) cost() int {
	sum := len(n.lacks)
	for _, l := range n.lacks {
		if l.at == "" {
			sum++
		}
	}
	return sum
}

func (n near) String() string {
	ids, verb := sorted.Set(n.ids), " needs "
	if len(ids) > 1 {
		verb = " need "
	}
	words := slice.Map(n.lacks, lack.String)
	return strings.Join(ids, ", ") + verb + strings.Join(words, " and ")
}

func (l lack) String() string {
	want := strings.Join(sorted.Set(l.want), " or ")
	switch at := cmp.Or(l.at, "it"); l.kind {
	case contract.CondPresent:
		return at
	case contract.CondAbsent:
		return "no " + at
	case contract.CondHas, contract.CondAny:
		return at + " to hold " + want
	default:
		return at + " to be " + want
	}
}

// finder searches the iterations of a row that include a record, for the one with the fewest unmet conditions.
type finder struct {
	of    *value
	when  []contract.Cond
	found bool
	best  near
}

// each visits the bindings that contain the record.
func (f *finder) each(s *Scope, rest []contract.Each, bound bool) {
	if len(rest) == 0 {
		if bound {
			f.judge(s, nil)
		}
		return
	}
	elements, err := s.elements(rest[0])
	if err != nil {
		return
	}
	if i := slices.Index(elements, f.of); i >= 0 {
		elements, bound = elements[i:i+1], true
	}
	if bound && len(elements) == 0 {
		f.judge(s, &rest[0])
		return
	}
	for _, e := range elements {
		f.each(s.with(rest[0].As, e), rest[1:], bound)
	}
}

// judge evaluates the conditions for one binding and keeps the best result. If empty is not nil, it is an inner list without elements, and
// conditions on its names are skipped.
func (f *finder) judge(s *Scope, empty *contract.Each) {
	var n near
	if empty != nil {
		n.lacks = append(n.lacks, lack{at: f.place(s, empty.Path), kind: contract.CondPresent})
	}
	for i := range f.when {
		c := &f.when[i]
		v, err := s.path(c.Path)
		if err != nil {
			continue
		}
		if ok, err := meets(c, v); err == nil && ok {
			n.met++
			continue
		}
		want := c.Values
		if c.Kind == contract.CondAny {
			want = []string{describeCond(c)}
		}
		n.lacks = append(n.lacks, lack{f.place(s, c.Path), c.Kind, slices.Clone(want)})
	}
	if !f.found || n.cost() < f.best.cost() || n.cost() == f.best.cost() && n.met > f.best.met {
		f.found, f.best = true, n
	}
}

// place returns a path as a parameter file writes it, relative to the record.
func (f *finder) place(s *Scope, path []string) string {
	for i := len(s.frames) - 1; i >= 0; i-- {
		if s.frames[i].name == path[0] && s.frames[i].v.path != "" {
			from := strings.TrimPrefix(strings.TrimPrefix(s.frames[i].v.path, f.of.path), ".")
			return strings.TrimPrefix(from+"."+strings.Join(path[1:], "."), ".")
		}
	}
	return strings.Join(path, ".")
}
