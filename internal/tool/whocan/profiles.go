package whocan

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/jsmodel"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/internal/tool/input"
)

// ofProfile finds parameters that give a profile the access asked about, in each of its accounts. It compiles samples, derives the values
// that would make an entry match the question, and compiles again with those. Only a compiled result is reported.
func (x *search) ofProfile(p *contract.Profile) ([]*Grantee, error) {
	found, err := x.guessing(p, nil)
	if err != nil || len(found) > 0 || !x.writes() {
		return found, err
	}
	if x.stored == nil { // any stream can acknowledge a message towards the target
		for _, at := range x.flows.Places() {
			for _, v := range x.flows.Around(at, x.flows.Holds(at)) {
				x.stored = append(x.stored, subjectsOf(v)...)
			}
		}
		x.stored = slices.Compact(slices.Sorted(slices.Values(x.stored)))
	}
	return x.guessing(p, x.stored)
}

func (x *search) guessing(p *contract.Profile, more []subject.Pattern) ([]*Grantee, error) {
	best := map[string]*Grantee{}
	for _, sample := range x.samples(p) {
		in := sample.Input
		users, err := x.given.Compile(p, in)
		if err != nil {
			return nil, err
		}
		m := markersOf(p, in)
		for _, values := range append([]map[string]string{nil}, x.guesses(users, m, more)...) {
			g := guess{p, in, values}
			holders, params := x.try(g, nil)
			for _, h := range holders {
				if old := best[h.Account]; old == nil || compareWays(h.Ways[0], old.Ways[0]) < 0 {
					h.Params = x.needed(g, h, params)
					for _, name := range sample.Pinned {
						if text, ok := in.Values[name].(string); ok && params[name] == "" {
							h.Params[name] = text
						}
					}
					best[h.Account] = m.explain(h)
				}
			}
		}
	}
	return sorted.Values(best), nil
}

// guess is a profile's sample parameters, with some values replaced by ones that might match the question.
type guess struct {
	profile *contract.Profile
	sample  compile.Input
	values  map[string]string
}

// try compiles a guess, leaving the kept parameters unchanged. It returns the grantees with access, and the parameters that it changed.
func (x *search) try(g guess, kept map[string]bool) (holders []*Grantee, params map[string]string) {
	params = map[string]string{}
	changed := rewrite(g.sample.Values, func(path, text string) string {
		name := listIndex().ReplaceAllString(path, "")
		if kept[name] {
			return text
		}
		if value, ok := g.values[text]; ok {
			params[name] = value
			return value
		}
		tokens := strings.Split(text, ".") // a subtree may contain the user's name as a token
		for i, token := range tokens {
			tokens[i] = cmp.Or(g.values[token], token)
		}
		return strings.Join(tokens, ".")
	})
	users, _ := x.given.Compile(g.profile, compile.Input{Values: changed}) // an invalid value just gives no users
	for _, u := range users {
		if h := x.holder(u); h != nil {
			holders = append(holders, h)
		}
	}
	return holders, params
}

// needed drops the parameters that changed only because a sample gives several of them the same value.
func (x *search) needed(g guess, h *Grantee, params map[string]string) map[string]string {
	kept, left := map[string]bool{}, maps.Clone(params)
	names := sorted.Keys(params)
	for i, a := range names {
		for _, b := range names[i:] { // try pairs too: a list that must cover another can be dropped only with it
			if params[a] != params[b] || kept[a] && kept[b] {
				continue
			}
			more := maps.Clone(kept)
			more[a], more[b] = true, true
			if holders, _ := x.try(g, more); slices.ContainsFunc(holders, func(other *Grantee) bool { return other.Ways[0] == h.Ways[0] }) {
				kept = more
			}
		}
	}
	maps.DeleteFunc(left, func(name, _ string) bool { return kept[name] })
	return left
}

// findSpace selects the space that the question names in a store's name or a subject prefix, if any.
func (q Question) findSpace(s *input.Input) {
	words := strings.FieldsFunc(q.thing, func(r rune) bool { return strings.ContainsRune("./:", r) })
	for _, rest, ok := strings.Cut(q.name, "_"); ok; _, rest, ok = strings.Cut(rest, "_") {
		words = append(words, rest)
	}
	madeUp := s.Contract.SampleSpace
	for _, word := range words {
		if s.Contract.IsSpace(word) {
			if s.UseSpace(word); q.inSpace(s) {
				return
			}
		}
	}
	s.UseSpace(madeUp)
}

func (q Question) inSpace(s *input.Input) bool {
	if q.name != "" {
		return s.Store(q.name) != nil
	}
	space := s.Contract.Space(s.Contract.SampleSpace)
	for _, symbol := range sorted.Values(s.Contract.Symbols) {
		prefix, err := space.Patterns([]contract.Template{symbol})
		if err == nil && len(prefix) == 1 && len(symbol.Paths()) > 0 && subject.Covers(prefix[0]+".>", q.part) {
			return true
		}
	}
	return slices.ContainsFunc(s.Stores.All, func(store *deputy.Store) bool { return subject.CoveredBy(q.part, store.Captures) })
}

// firstMarker is large, so that sample values differ from every word in a contract.
const firstMarker = 777_777

// samples returns sample inputs in which each parameter has a unique value.
func (x *search) samples(p *contract.Profile) (inputs []compile.Sample) {
	stated := map[string]string{}
	for i, param := range p.Params {
		if param.Type.Kind == contract.TypeScalar && param.Name != compile.SpaceParam {
			stated[param.Name] = compile.SampleText(param.Type.Grammar, firstMarker+1000*(i+1))
		}
	}
	for _, sample := range compile.SamplesOf(x.given.Contract.Contract, p, x.given.Contract.SampleSpace, firstMarker, stated) {
		for name, text := range stated {
			_, given := sample.Input.Values[name]
			if (given || sample.Name == "full") && !slices.Contains(sample.Pinned, name) {
				sample.Input.Values[name] = text
			}
		}
		inputs = append(inputs, sample)
	}
	return inputs
}

// rewrite copies parameters and replaces each text in them.
func rewrite(values map[string]any, replace func(path, text string) string) map[string]any {
	return contract.EditParams(values, func(path string, value any) any {
		if text, ok := value.(string); ok {
			return replace(path, text)
		}
		return value
	})
}

// marker is a unique sample value that identifies its parameter in compiled subjects.
type marker struct {
	name, value string
	text        string // the value as it appears in subjects
	grammar     *contract.Grammar
}

// markers is sorted by the length of text, longest first.
type markers []marker

var listIndex = lazy.Regexp(`\.\d+`)

func markersOf(p *contract.Profile, in compile.Input) (m markers) {
	rewrite(in.Values, func(path, value string) string {
		if t := p.TypeOf(path); t != nil && t.Kind == contract.TypeScalar && path != compile.SpaceParam && subject.Pattern(value).IsLiteral() {
			for _, text := range []string{value, t.Grammar.OneToken(value)} {
				if !slices.ContainsFunc(m, func(old marker) bool { return old.text == text }) {
					m = append(m, marker{listIndex().ReplaceAllString(path, ""), value, text, t.Grammar})
				}
			}
		}
		return value
	})
	slices.SortStableFunc(m, func(a, b marker) int { return len(b.text) - len(a.text) })
	return m
}

// explain replaces the remaining sample values in h with {name}.
func (m markers) explain(h *Grantee) *Grantee {
	var pairs []string
	for _, k := range m {
		pairs = append(pairs, k.text, "{"+k.name+"}")
	}
	names := strings.NewReplacer(pairs...)
	for i, w := range h.Ways {
		h.Ways[i].Grant, h.Ways[i].Only = names.Replace(w.Grant), names.Replace(w.Only)
	}
	return h
}

// guesses returns, for each entry that can match the question or one of the subjects in more, the values that its markers would need.
func (x *search) guesses(users []*input.User, m markers, more []subject.Pattern) (all []map[string]string) {
	for _, u := range users {
		for _, g := range u.Granted() {
			for _, asked := range append(x.shapes(jsmodel.Root(g.Pattern)), more...) {
				values := map[string]string{}
				if m.fit(string(g.Pattern), string(asked), values) && len(values) > 0 &&
					!slices.ContainsFunc(all, func(old map[string]string) bool { return maps.Equal(old, values) }) {
					all = append(all, values)
				}
			}
		}
	}
	return all
}

// shapes returns the subjects that the target's messages have anywhere, and the JetStream API subjects that have one as their suffix.
func (x *search) shapes(api string) []subject.Pattern {
	shapes := slices.Concat(x.target.parts, x.target.names)
	for _, t := range append([]*target{x.target}, x.target.copies...) {
		reads := slice.Map(jsmodel.With(jsmodel.Reads), func(r *jsmodel.Request) subject.Pattern { return r.Below(api, t.stream) })
		for _, request := range append([]subject.Pattern{subject.Pattern(api + ">")}, reads...) {
			if prefix, ok := strings.CutSuffix(string(request), ">"); ok && t.stream != "" {
				for _, part := range t.parts {
					shapes = append(shapes, subject.Pattern(prefix)+part)
				}
			}
		}
	}
	return shapes
}

// fit matches an entry against a subject, and stores in values the text that each marker matched.
func (m markers) fit(entry, asked string, values map[string]string) bool {
	switch {
	case entry == "" || asked == "":
		return entry == asked
	case entry == ">" || asked == ">":
		return true
	case entry[0] == '*' || asked[0] == '*':
		_, entryRest, _ := strings.Cut(entry, ".")
		_, askedRest, _ := strings.Cut(asked, ".")
		if m.fit(entryRest, askedRest, values) { // if not, a dotted marker may still take several tokens
			return true
		}
	}
	for _, k := range m {
		rest, ok := strings.CutPrefix(entry, k.text)
		for n := 1; ok && n <= len(asked) && (k.grammar.Dotted || asked[n-1] != '.'); n++ {
			if asked[n-1] != '.' && m.fit(rest, asked[n:], values) {
				values[k.value] = k.valueOf(subject.Pattern(asked[:n]).Witness())
				return true
			}
		}
	}
	return entry[0] == asked[0] && entry[0] != '*' && m.fit(entry[1:], asked[1:], values)
}

// valueOf recovers a parameter's value from a subject token, in which characters such as dots may have been replaced.
func (k marker) valueOf(text string) string {
	if compile.CheckGrammar(k.grammar, text) != nil {
		for _, from := range sorted.Keys(k.grammar.AsToken) {
			text = strings.ReplaceAll(text, k.grammar.AsToken[from], from)
		}
	}
	return text
}
