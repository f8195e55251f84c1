package diff

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// standIns are sample values for a profile's parameters. They differ from each other and from all text in both versions, so the diff
// notices when a parameter is replaced by another parameter or a literal.
type standIns struct {
	values     map[string]string
	dotted     map[string]bool
	incomplete bool // no value was found for some parameter
}

func newStandIns(versions ...*profile) *standIns {
	n := &standIns{values: map[string]string{}, dotted: map[string]bool{}}
	grammars, taken := map[string][]*contract.Grammar{}, &strings.Builder{}
	for _, p := range versions {
		if p == nil {
			continue
		}
		taken.WriteString(fingerprint(p.Derive, p.Inbox, p.in.Symbols))
		for _, row := range p.rows() {
			taken.WriteString(fingerprint(row.Op, row.Each, row.When))
		}
		for _, param := range p.Params {
			if g := cmp.Or(param.Type.Elem, param.Type).Grammar; g != nil {
				grammars[param.Name], n.dotted[param.Name] = append(grammars[param.Name], g), n.dotted[param.Name] || g.Dotted
			}
		}
	}
	for _, name := range sorted.Keys(grammars) {
		if value := freshValue(name, grammars[name], taken.String()); value != "" {
			n.values[name] = value
			taken.WriteString(" " + value)
		} else {
			n.incomplete = true
		}
	}
	return n
}

func freshValue(name string, grammars []*contract.Grammar, taken string) string {
	for i := range 64 {
		for _, value := range []string{fmt.Sprint(strings.ToLower(name), i+1), compile.SampleText(grammars[i%len(grammars)], 54321+i)} {
			refuses := func(g *contract.Grammar) bool { return compile.CheckGrammar(g, value) != nil }
			if !strings.Contains(taken, value) && !slices.ContainsFunc(grammars, refuses) {
				return value
			}
		}
	}
	return ""
}

// samples returns the compiler's samples for a profile, with the given values substituted.
func (p *profile) samples(values map[string]string) []compile.Sample {
	if p == nil {
		return nil
	}
	samples := compile.SamplesOf(p.in.Contract, p.Profile, p.in.SampleSpace, 0, values)
	for _, param := range p.Params {
		value := values[param.Name]
		tied := param.Within != "" || slices.ContainsFunc(p.Params, func(o *contract.Param) bool { return o.Within == param.Name })
		for _, s := range samples {
			was := s.Input.Values[param.Name]
			list, _ := was.([]any)
			switch {
			case slices.Contains(s.Pinned, param.Name):
			case value == "" || tied || was == ">" || was == nil && strings.HasPrefix(s.Name, "minimal"):
			case param.Type.Kind == contract.TypeScalar:
				s.Input.Values[param.Name] = value
			case len(list) > 0 && list[0] != ">":
				s.Input.Values[param.Name] = []any{value}
			}
		}
	}
	return samples
}

// holders returns one pair for each sample of either version: the sample's values adapted to a, and adapted to b.
func (n *standIns) holders(a, b *profile) (out [][2]map[string]any) {
	versions, seen := [2]*profile{a, b}, map[string]bool{}
	samples := [2][]compile.Sample{a.samples(n.values), b.samples(n.values)}
	for i, from := range versions {
		for _, s := range samples[i] {
			pair := [2]map[string]any{s.Input.Values, s.Input.Values}
			if other := samples[1-i]; len(other) > 0 {
				pair[1-i] = adapt(s.Input.Values, from, versions[1-i], other[0].Input.Values)
			}
			if key := fingerprint(pair); !seen[key] {
				out, seen[key] = append(out, pair), true
			}
		}
	}
	return out
}

// adapt converts parameter values for the profile from into values for the profile to. Parameters that from lacks are taken from full.
func adapt(values map[string]any, from, to *profile, full map[string]any) map[string]any {
	out := maps.Clone(values)
	for _, p := range from.Params {
		if paramOf(to.Params, p.Name) == nil {
			delete(out, p.Name)
		}
	}
	for _, p := range to.Params {
		if was := paramOf(from.Params, p.Name); (was == nil || was.Type.Kind != p.Type.Kind) && full[p.Name] != nil {
			out[p.Name] = full[p.Name]
		}
	}
	out[compile.SpaceParam] = full[compile.SpaceParam]
	return out
}

// restore replaces the sample values with their placeholders, except in example subjects.
func (n *standIns) restore(changes []Change) []Change {
	var pairs []string
	for _, name := range sorted.Keys(n.values) {
		pairs = append(pairs, n.values[name], "{"+name+"}")
	}
	replace := strings.NewReplacer(pairs...).Replace
	for i := range changes {
		c := &changes[i]
		c.Pattern, c.Queue, c.What = subject.Pattern(replace(string(c.Pattern))), subject.Pattern(replace(string(c.Queue))), replace(c.What)
		for j, p := range c.Except {
			c.Except[j] = subject.Pattern(replace(string(p)))
		}
	}
	return changes
}

// anyValue returns a pattern that covers p for all values of the parameters.
func (n *standIns) anyValue(p subject.Pattern) subject.Pattern {
	tokens := p.Tokens()
	for i, token := range tokens {
		for name, value := range n.values {
			if strings.Contains(token, value) && n.dotted[name] {
				return subject.Pattern(strings.Join(append(tokens[:i], ">"), "."))
			} else if strings.Contains(token, value) {
				tokens[i] = "*"
			}
		}
	}
	return subject.Pattern(strings.Join(tokens, "."))
}
