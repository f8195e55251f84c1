package matrix

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// fixtureParams adds parameters to a fixture. Where a text belongs, {longest: START} or {fill: START, spare: BYTES} may stand.
func (l *loader) fixtureParams(f *contract.Fixture, n source.Node) {
	params, at := n.Params()
	maps.Copy(f.At, at)
	stopGrowing(f, sorted.Keys(params))
	profile := cmp.Or(l.c.Profiles[f.Profile], &contract.Profile{})
	maps.Copy(f.Params, contract.EditParams(params, func(path string, value any) any {
		m, isMap := value.(map[string]any)
		t := profile.TypeOf(path)
		if !isMap || t == nil || t.Kind != contract.TypeScalar || t.Grammar == nil || t.Grammar.Token == nil {
			return value
		}
		if start, _ := m["longest"].(string); start != "" && len(m) == 1 {
			f.Longest = append(f.Longest, path)
			return padded(t.Grammar, start)
		}
		start, _ := m["fill"].(string)
		spare, err := strconv.Atoi(fmt.Sprint(m["spare"]))
		if start == "" || err != nil || spare < 0 || len(m) != 2 {
			l.fail(at[path], "", "parameter "+path+" must be a text, {longest: START} or {fill: START, spare: \"BYTES\"}", "")
		}
		if f.Fill == nil {
			f.Fill = map[string]int{}
		}
		f.Fill[path] = spare
		return start
	}))
}

// stopGrowing forgets what a fixture has inherited about parameters that get other values.
func stopGrowing(f *contract.Fixture, params []string) {
	replaced := func(path string) bool {
		name, _, _ := strings.Cut(path, ".")
		return slices.Contains(params, name)
	}
	f.Longest = slices.DeleteFunc(slices.Clone(f.Longest), replaced)
	f.Fill = maps.Clone(f.Fill)
	maps.DeleteFunc(f.Fill, func(path string, _ int) bool { return replaced(path) })
}

// padded repeats the last character of start as often as a grammar allows. Without a bound, it does so as seldom as the grammar allows.
func padded(g *contract.Grammar, start string) string {
	const most = 1024 // no subject is longer
	grown := func(n int) string { return start + strings.Repeat(start[len(start)-1:], n) }
	fits := func(n int) bool {
		text := grown(n)
		return (g.Max == 0 || len(text) <= g.Max) && g.Token.MatchString(text[strings.LastIndex(text, ".")+1:])
	}
	for least := range most {
		if !fits(least) {
			continue
		}
		if fits(most) {
			return grown(least)
		}
		return grown(least + sort.Search(most-least, func(n int) bool { return !fits(least + n + 1) }))
	}
	return start // compiling the fixture reports it
}
