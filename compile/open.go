package compile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Evaluator evaluates the templates of a contract when only some parameters are known. It binds the others to placeholders (holes) and runs the
// ordinary compiler. It is not safe for concurrent use.
type Evaluator struct {
	c        *contract.Contract
	topology *contract.Topology
	compared map[string]bool // names whose value a row's condition tests; nil until needed
	symbols  bool            // compared contains a symbol
	profiles map[string]*openProfile
	holder   Known  // the holder in the last call of Boundaries
	bound    *Scope // the scope of holder
}

// The cache has room for some forms of each profile, and for further entries, of which hostile tags can ask for any number.
const (
	cachedPerProfile = 4
	cachedBesides    = 64
)

// NewEvaluator returns an evaluator for a contract in one topology.
func NewEvaluator(c *contract.Contract, t *contract.Topology) *Evaluator {
	return &Evaluator{c: c, topology: t, profiles: map[string]*openProfile{}}
}

// Compares reports whether a row's condition tests the value of a parameter, or of a derived name that may contain the parameter.
func (e *Evaluator) Compares(p *contract.Profile, param string) bool {
	if e.compared == nil {
		e.compared = map[string]bool{}
		for _, row := range e.c.Rows {
			for _, c := range row.When {
				if _, symbol := e.c.Symbols[c.Path[0]]; c.Kind != contract.CondPresent && c.Kind != contract.CondAbsent {
					e.compared[c.Path[0]], e.symbols = true, e.symbols || symbol
				}
			}
		}
	}
	return e.compared[param] || e.symbols || slices.ContainsFunc(p.Derive, func(d contract.Derive) bool { return e.compared[d.Name] })
}

// Open returns the grants that a profile's rows produce, in all accounts, when only the stated parameters are known. stated has raw values
// by name and may be nil. A value that does not fit its parameter is an error.
func (e *Evaluator) Open(p *contract.Profile, space string, stated map[string]string) (*OpenSet, error) {
	// A value that is only copied into a subject token is put in after compiling, so that many users can share one compilation.
	late, fixed := map[string]string{}, map[string]string{SpaceParam: space}
	key := fmt.Appendf(nil, "%q %q", p.Name, space)
	for _, param := range p.Params {
		text, ok := stated[param.Name]
		t := param.Type
		if !ok || t.Kind != contract.TypeScalar && t.Kind != contract.TypeEnum && t.Kind != contract.TypeMember {
			continue
		}
		token := t.Grammar.OneToken(text)
		if t.Kind != contract.TypeScalar || !subject.IsToken(token) || e.Compares(p, param.Name) {
			fixed[param.Name], key = text, fmt.Appendf(key, " %s=%q", param.Name, text)
			continue
		}
		if err := CheckGrammar(t.Grammar, text); err != nil {
			return nil, &problem.Problem{Kind: problem.Grammar, About: param.Name,
				What: "parameter " + param.Name + " does not fit its grammar; use " + err.Want, Hint: err.Hint}
		}
		late[param.Name], key = token, fmt.Appendf(key, " %s", param.Name)
	}
	o := e.profiles[string(key)]
	if o == nil {
		if len(e.profiles) >= cachedPerProfile*len(e.c.Profiles)+cachedBesides {
			clear(e.profiles)
		}
		o = &openProfile{}
		o.set, o.err = e.compile(p, late, fixed)
		e.profiles[string(key)] = o
	}
	if o.err != nil || len(late) == 0 {
		return o.set, o.err
	}
	return o.set.filled(late), nil
}

// openProfile is a cached result of compile.
type openProfile struct {
	set *OpenSet
	err error
}

// compile resolves the rows for a profile's samples. It uses holes for the parameters in late and for every text that is not in fixed.
func (e *Evaluator) compile(p *contract.Profile, late, fixed map[string]string) (*OpenSet, error) {
	hs, stated := holes{}, maps.Clone(fixed)
	for name := range late {
		stated[name] = hs.mark(Hole{Name: name, Param: true})
	}
	grants, err := e.resolve(p, sampler{c: e.c, stated: stated, open: hs.sampled()}, hs)
	if err = cmp.Or(e.checkFixed(p, fixed), err); err != nil {
		// Resolve again with sample texts. The error should quote those, not the marks of holes, because baselines identify findings by it.
		_, plain := e.resolve(p, sampler{c: e.c, stated: stated}, hs)
		return nil, cmp.Or(plain, err)
	}
	set := newOpenSet(grants, hs)
	reached := map[*contract.Row]bool{}
	for _, g := range grants {
		reached[g.Row] = true
	}
	for row := range granting(e.c, e.topology, p) {
		if !reached[row] && !Idle(e.c, p, row) {
			set.unreached = append(set.unreached, row.ID)
		}
	}
	return set, nil
}

// resolve returns the grants of all samples in all accounts.
func (e *Evaluator) resolve(p *contract.Profile, from sampler, hs holes) ([]Grant, error) {
	var grants []Grant
	accounts := Accounts(e.c, e.topology, p)
	for _, sample := range from.samples(p, from.stated[SpaceParam]) {
		for name, text := range from.stated {
			sample.Input.Values[name] = text
		}
		s, err := bindScope(e.c, e.topology, p, sample.Input, hs)
		if err != nil {
			return nil, err
		}
		for _, account := range accounts {
			more, err := Resolve(s, account)
			if err != nil {
				return nil, err
			}
			grants = append(grants, more...)
		}
	}
	return grants, nil
}

// checkFixed refuses a value that looks like a hole, even if its grammar admits it. With such a value a user could widen its permissions.
func (e *Evaluator) checkFixed(p *contract.Profile, fixed map[string]string) error {
	b := &binder{c: e.c}
	for _, param := range parameters(e.c, p) {
		if text := fixed[param.Name]; strings.Contains(text, "{") && b.value(param.Type, text, param.Name) != nil {
			b.fail(param.Name, misfit(text, "looks like a placeholder", "no braces"), "")
		}
	}
	return b.probs.Err()
}

// sampled returns a function that makes a sampler produce holes instead of texts. Each hole is named after its grammar.
func (hs holes) sampled() func(g *contract.Grammar, i, of int) string {
	types := map[*contract.Grammar]*contract.Type{}
	return func(g *contract.Grammar, i, of int) string {
		text := SampleText(g, i)
		if text == SampleText(g, of+i) {
			return text // the grammar has so few values that the sample lists them all
		}
		if types[g] == nil {
			types[g] = &contract.Type{Kind: contract.TypeScalar, Grammar: g}
		}
		return hs.mark(Hole{Name: fmt.Sprintf("%s#%d", g.Name, i), Type: types[g]})
	}
}
