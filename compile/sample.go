package compile

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Sample is a generated input of a profile. An audit compiles samples when it has only the contract.
type Sample struct {
	Name  string // such as "full", "minimal", "full reads=mediated", "full kind=goal"
	Input Input

	// Pinned lists the parameters whose values were chosen to meet the conditions of a row. It is nil in the other samples.
	Pinned []string
}

// Samples returns inputs that together reach the rows of a profile. "full" has every optional parameter, with a variant for each other
// value of an enum, boolean or one-of parameter. "minimal" has only required parameters, "widest" uses ">" where a grammar admits it, and
// "sparse" omits optional fields that rows turn into wildcards. A profile family gets all of these for each member. Lists of records contain
// every combination of their enum and boolean fields. More samples follow for the conditions that none of these meets, such as a
// particular text. Different n give different values, as far as each grammar allows.
func Samples(c *contract.Contract, p *contract.Profile, space string, n int) []Sample {
	return SamplesOf(c, p, space, n, nil)
}

// SamplesOf is like Samples, for a caller that later sets the parameters in stated. Subtrees that must be the user's own use those values.
func SamplesOf(c *contract.Contract, p *contract.Profile, space string, n int, stated map[string]string) []Sample {
	s := sampler{c: c, n: n, stated: stated}
	return s.meetConditions(p, space, s.samples(p, space))
}

// DistinctSamples is like Samples, but gives each parameter and field a text of its own, as far as its grammar allows. They expose a row that
// uses one parameter in place of another. It also has the shortest lists with which each conditional row applies.
func DistinctSamples(c *contract.Contract, p *contract.Profile, space string) []Sample {
	s := sampler{c: c, n: 1, numbers: map[string]int{}}
	return s.meetConditions(p, space, s.samples(p, space))
}

// LongestSample returns the "full" sample with the longest texts that the grammars admit, once per member of a family. It shows how large
// names can make a credential.
func LongestSample(c *contract.Contract, p *contract.Profile, space string) []Sample {
	s := sampler{c: c, longest: true}
	out := []Sample{{Name: "longest", Input: s.input(p, space, true)}}
	if p.Family != nil {
		return s.members(p.Family, out)
	}
	return out
}

func (s sampler) samples(p *contract.Profile, space string) []Sample {
	full := s.input(p, space, true)
	out := []Sample{{Name: "full", Input: full}, {Name: "minimal", Input: s.input(p, space, false)}}
	for _, param := range p.Params {
		if !hasChoices(param.Type) {
			continue
		}
		for i := range s.choices(param.Type) {
			v := s.value(param.Type, i, true)
			if v == param.Default || param.Default == nil && i == 0 {
				continue // "full" already has this value
			}
			in := s.input(p, space, true)
			in.Values[param.Name] = v
			out = append(out, Sample{Name: fmt.Sprintf("full %s=%s", param.Name, choiceName(v)), Input: in})
		}
	}
	if widest, ok := widen(p, full); ok {
		out = append(out, Sample{Name: "widest", Input: widest})
	}
	if s.sparse = widensByAbsence(s.c, p); s.sparse {
		out = append(out, Sample{Name: "sparse", Input: s.input(p, space, true)})
	}
	if p.Family != nil {
		return s.members(p.Family, out)
	}
	return out
}

// widen sets every parameter that admits ">" to ">", a case that literal samples miss.
func widen(p *contract.Profile, full Input) (Input, bool) {
	values, found := maps.Clone(full.Values), false
	for _, param := range p.Params {
		switch t := param.Type; {
		case t.Kind == contract.TypeScalar && t.Grammar.Tail:
			values[param.Name], found = ">", true
		case t.Kind == contract.TypeList && t.Elem.Kind == contract.TypeScalar && t.Elem.Grammar.Tail:
			values[param.Name], found = []any{">"}, true
		}
	}
	return Input{Values: values}, found
}

// widensByAbsence reports whether a row of the profile uses a wildcard for a field that is missing from a list element.
func widensByAbsence(c *contract.Contract, p *contract.Profile) bool {
	return slices.ContainsFunc(slices.Collect(c.RowsOf(p.Name)), func(row *contract.Row) bool {
		return row.Unbound != "" && slices.ContainsFunc(row.Each, func(e contract.Each) bool { return e.Path != nil })
	})
}

// hasChoices reports whether a type has a small, fixed set of values or cases.
func hasChoices(t *contract.Type) bool {
	return t.Kind == contract.TypeEnum || t.Kind == contract.TypeBool || t.Kind == contract.TypeRecord && t.Record.Cases != nil
}

func choiceName(v any) string {
	if m, ok := v.(map[string]any); ok {
		return sorted.Keys(m)[0] // the map has one key, the case
	}
	return fmt.Sprint(v)
}

// sampler makes the sample values of one made-up user.
type sampler struct {
	c       *contract.Contract
	n       int
	stated  map[string]string
	longest bool                                        // use the longest texts
	sparse  bool                                        // records leave out their optional texts
	open    func(g *contract.Grammar, i, of int) string // if set, used instead of SampleText

	path    string         // of the current parameter or field
	numbers map[string]int // if set, each path gets its own texts
}

// text returns the i-th text of a grammar for this user. The argument of is the number of texts that each user gets.
func (s sampler) text(g *contract.Grammar, i, of int) string {
	if s.open != nil {
		return s.open(g, i, of)
	}
	if s.numbers != nil {
		return s.ownText(g, i)
	}
	n := of*s.n + i
	if s.longest {
		return LongestText(g, n)
	}
	return SampleText(g, n)
}

// ownText returns the i-th text of the current path.
func (s sampler) ownText(g *contract.Grammar, i int) string {
	const unusual = 700_000 // such texts are no words of a contract
	key := s.path + " " + strconv.Itoa(i)
	if s.numbers[key] == 0 {
		s.numbers[key] = len(s.numbers) + 1
	}
	for _, n := range []int{unusual + s.numbers[key], s.numbers[key]} {
		if text := SampleText(g, n); g.Max == 0 || len(text) <= g.Max {
			return text
		}
	}
	return SampleText(g, i)
}

// members repeats the samples for each member of a family.
func (s sampler) members(f *contract.Family, samples []Sample) []Sample {
	var out []Sample
	for _, k := range sorted.Values(s.c.Kinds) {
		if !k.Has(f.Where) {
			continue
		}
		for _, sample := range samples {
			values := maps.Clone(sample.Input.Values)
			values[f.Param] = k.Name
			out = append(out, Sample{Name: fmt.Sprintf("%s %s=%s", sample.Name, f.Param, k.Name), Input: Input{Values: values}})
		}
	}
	return out
}

func (s sampler) input(p *contract.Profile, space string, full bool) Input {
	values := map[string]any{SpaceParam: space}
	for _, param := range p.Params {
		if v := s.param(param, 0, full); v != nil {
			values[param.Name] = v
		}
	}
	s.agree(p.Params, values)
	return Input{Values: values}
}

// param returns a sample value, or nil where the default applies or where an optional parameter is omitted because full is false.
func (s sampler) param(p *contract.Param, pick int, full bool) any {
	defaulted := p.Default != nil && p.Default != contract.DefaultUserKey
	if defaulted && (pick == 0 || !hasChoices(p.Type)) || p.Optional && !full {
		return nil
	}
	s.path += "." + p.Name
	return s.value(p.Type, pick, full)
}

// value makes a sample value. For an enumeration, a boolean or a one-of record, pick chooses the value or case.
func (s sampler) value(t *contract.Type, pick int, full bool) any {
	switch t.Kind {
	case contract.TypeBool:
		return pick%2 == 1
	case contract.TypeEnum:
		return t.Enum[pick%len(t.Enum)]
	case contract.TypeList:
		if !full {
			return []any{}
		}
		return s.distinct(t, s.list(t.Elem))
	case contract.TypeRecord:
		return s.record(t.Record, pick)
	case contract.TypeMember:
		return s.member(t, pick)
	case contract.TypePattern:
		return s.subtree(t, pick)
	}
	return s.text(t.Grammar, 0, 1)
}

// list returns elements that cover every enum value, case, member, subtree or combination of record fields. For scalars it returns two
// texts.
func (s sampler) list(t *contract.Type) []any {
	if t.Kind == contract.TypeScalar {
		two := []any{s.text(t.Grammar, 0, 2), s.text(t.Grammar, 1, 2)}
		return slices.Compact(two)
	}
	list := []any{}
	for i := range s.choices(t) {
		// Two choices can give the same value after agree has adjusted the fields.
		if v := s.value(t, i, true); v != nil && !slices.ContainsFunc(list, func(have any) bool { return reflect.DeepEqual(have, v) }) {
			list = append(list, v)
		}
	}
	return list
}

// distinct gives each record a different text in the list's unique field. It drops records when the grammar runs out of texts.
func (s sampler) distinct(t *contract.Type, list []any) []any {
	at := -1
	if t.Unique != "" {
		at = slices.IndexFunc(t.Elem.Record.Fields, func(f *contract.Param) bool { return f.Name == t.Unique })
	}
	if at < 0 {
		return list
	}
	seen, out := map[string]bool{}, []any{}
	for i, record := range list {
		text := s.text(t.Elem.Record.Fields[at].Type.Grammar, i, len(list))
		if !seen[text] {
			seen[text] = true
			record.(map[string]any)[t.Unique] = text
			out = append(out, record)
		}
	}
	return out
}

// maxRecords limits the field combinations in a list of records. With more combinations, the list only has each field value at least once.
const maxRecords = 16

// choices returns how many elements a list needs to cover every choice of type t.
func (s sampler) choices(t *contract.Type) int {
	switch t.Kind {
	case contract.TypeEnum:
		return len(t.Enum)
	case contract.TypeBool:
		return 2
	case contract.TypeMember, contract.TypePattern:
		return len(s.allowed(t))
	case contract.TypeRecord:
		if t.Record.Cases != nil {
			return len(t.Record.Cases)
		}
		all, most := s.combinations(t.Record.Fields)
		if all <= maxRecords {
			return all
		}
		return most
	}
	return 1
}

// combinations returns the number of combinations of the fields' choices, and the largest number of choices of one field.
func (s sampler) combinations(fields []*contract.Param) (all, most int) {
	all, most = 1, 1
	for _, f := range fields {
		if hasChoices(f.Type) {
			all, most = all*s.choices(f.Type), max(most, s.choices(f.Type))
		}
	}
	return all, most
}

func (s sampler) record(r *contract.Record, pick int) any {
	if r.Cases != nil {
		name := sorted.Keys(r.Cases)[pick%len(r.Cases)]
		return map[string]any{name: s.fields(r.Cases[name], 0)}
	}
	return s.fields(r.Fields, pick)
}

func (s sampler) fields(fields []*contract.Param, pick int) map[string]any {
	all, _ := s.combinations(fields)
	m := map[string]any{}
	for _, f := range fields {
		own := pick
		if hasChoices(f.Type) && all <= maxRecords {
			own = pick % s.choices(f.Type)
			pick /= s.choices(f.Type)
		}
		if v := s.param(f, own, !s.sparse || f.Type.Kind != contract.TypeScalar); v != nil {
			m[f.Name] = v
		}
	}
	s.agree(fields, m)
	return m
}

func (s sampler) member(t *contract.Type, pick int) any {
	if kinds := s.allowed(t); len(kinds) > 0 {
		return kinds[pick%len(kinds)].Name
	}
	return nil
}

// subtree returns the widest pattern for an allowed kind, limited to the user's own keys if t requires that.
func (s sampler) subtree(t *contract.Type, pick int) any {
	kinds := s.allowed(t)
	if len(kinds) == 0 {
		return nil
	}
	if own, ok := s.ownSubtree(t, kinds[pick%len(kinds)]); ok {
		return own
	}
	trees := kindTrees(kinds[pick%len(kinds)])
	return string(trees[len(trees)-1])
}

// Idle reports whether a row can never grant the profile anything, because no record kind in the contract matches its "each". An example
// is a row for third-party kinds when no overlay registers one.
func Idle(c *contract.Contract, p *contract.Profile, row *contract.Row) bool {
	s := sampler{c: c}
	return slices.ContainsFunc(row.Each, func(e contract.Each) bool {
		return len(e.Path) == 1 && slices.ContainsFunc(p.Params, func(q *contract.Param) bool {
			return q.Name == e.Path[0] && q.Type.Kind == contract.TypeList && q.Type.Elem.Kind == contract.TypeMember && len(s.allowed(q.Type.Elem)) == 0
		})
	})
}

// allowed returns the kinds that a member or subtree type admits.
func (s sampler) allowed(t *contract.Type) []*contract.Kind {
	return slices.DeleteFunc(sorted.Values(s.c.Kinds), func(k *contract.Kind) bool {
		return !k.Admitted(t)
	})
}

// EachSample calls do for each of the [Samples] of every profile, bound in one topology. If a sample does not bind, do gets a nil scope and
// the error. The first error that do returns ends the loop.
func EachSample(c *contract.Contract, t *contract.Topology, do func(p *contract.Profile, s *Scope, err error) error) error {
	space := SampleText(c.Grammars[SpaceParam], 0)
	for _, p := range sorted.Values(c.Profiles) {
		for _, sample := range Samples(c, p, space, 0) {
			s, err := NewScope(c, t, p, sample.Input)
			if err := do(p, s, err); err != nil {
				return err
			}
		}
	}
	return nil
}

// ownSubtree returns the pattern of the user's own keys of a kind, or false if the keys do not name a user.
func (s sampler) ownSubtree(t *contract.Type, k *contract.Kind) (string, bool) {
	tokens, last := k.Tokens(), -1
	for i, token := range tokens {
		if name := strings.Trim(token, "{}"); slices.Contains(t.Own, name) {
			text, ok := s.stated[name]
			if !ok {
				s.path = "." + name
				text = s.text(s.c.Grammars[name], 0, 1)
			}
			tokens[i], last = text, i
		} else if name != token {
			tokens[i] = "*"
		}
	}
	return strings.Join(tokens[:last+1], ".") + ".>", last >= 0
}
