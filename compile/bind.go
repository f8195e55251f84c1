package compile

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// binder checks values against their declared types and collects the problems.
type binder struct {
	c       *contract.Contract
	params  []*contract.Param // the profile's parameters
	input   Input
	holes   holes // placeholders for unknown values, which every grammar accepts
	probs   problem.Problems
	scratch []byte // buffer for value.identity
}

// bind checks every parameter of p and returns them by name. Problems name the parameter by its path.
func bind(c *contract.Contract, p *contract.Profile, in Input, hs holes) (map[string]*value, problem.Problems) {
	params := parameters(c, p)
	b := &binder{c: c, params: params, input: in, holes: hs}
	out := make(map[string]*value, len(params))
	for _, param := range params {
		if v := b.param(param, in.Values[param.Name], param.Name); v != nil {
			out[param.Name] = v
		}
	}
	if len(b.probs) == 0 {
		b.checkSiblings(params, out, "")
	}
	b.unknown(in.Values, params, "", "parameter")
	return out, b.probs
}

// parameters returns all parameters of a profile: the space, the member (if the profile is a family) and the declared ones. If c is nil, the
// space has no grammar.
func parameters(c *contract.Contract, p *contract.Profile) []*contract.Param {
	space := &contract.Type{Kind: contract.TypeScalar}
	if c != nil {
		space.Grammar = c.Grammars[SpaceParam]
	}
	out := make([]*contract.Param, 0, len(p.Params)+2)
	out = append(out, &contract.Param{Name: SpaceParam, Type: space})
	if f := p.Family; f != nil {
		out = append(out, &contract.Param{Name: f.Param, Pos: p.Pos,
			Type: &contract.Type{Kind: contract.TypeMember, Of: f.Of, Within: &contract.Filter{Of: f.Of, Where: f.Where}}})
	}
	return append(out, p.Params...)
}

// maxProblems limits the problems reported for one input, so that a hostile list cannot produce a million lines.
const maxProblems = 100

func (b *binder) fail(path, what, hint string) { b.failAs(0, path, what, hint) }

func (b *binder) failAs(kind problem.Kind, path, what, hint string) {
	if len(b.probs) >= maxProblems {
		return
	}
	b.probs = append(b.probs, &problem.Problem{Kind: kind, About: path, Pos: b.pos(path),
		What: "parameter " + path + " " + what, Hint: hint})
}

// misfit says what is wrong with a text. The audit recognizes this form: see releasedTexts in package checks.
func misfit(text, fault, want string) string {
	return "has the value " + quote(text) + ", which " + fault + "; use " + want
}

// pos returns the file position of a value, or of its nearest parent if the value is missing.
func (b *binder) pos(path string) problem.Pos {
	for {
		if pos, ok := b.input.Pos[path]; ok {
			return pos
		}
		at := strings.LastIndexByte(path, '.')
		if at < 0 {
			return problem.Pos{}
		}
		path = path[:at]
	}
}

func (b *binder) unknown(given map[string]any, known []*contract.Param, prefix, noun string) {
	for name := range given { // the problems are sorted later
		if slices.ContainsFunc(known, func(p *contract.Param) bool { return p.Name == name }) {
			continue
		}
		names := make([]string, len(known))
		for i, p := range known {
			names[i] = p.Name
		}
		b.probs = append(b.probs, &problem.Problem{Pos: b.input.Pos[prefix+name],
			What: "unknown " + noun + " " + quote(prefix+name) + "; use one of " + strings.Join(names, ", "), Hint: listParameters})
	}
}

const listParameters = "cotalctl matrix show --profile lists the parameters"

// param binds one parameter or field, using its default if needed. It returns nil for an absent optional value and after a problem.
func (b *binder) param(p *contract.Param, given any, path string) *value {
	if given == nil {
		given = b.fallback(p)
	}
	if p.IsUserKey && b.input.UserKey != "" && given != b.input.UserKey {
		b.fail(path, "must be the credential's own key, not "+show(given), "leave it out; to renew a user, give its key: cotalctl mint --key FILE")
		return nil
	}
	if given == (problem.Null{}) && p.Type.Kind != contract.TypeList && (p.Optional || b.fallback(p) != nil) {
		b.fail(path, "cannot be null; omit it instead", "")
		return nil
	}
	if given != nil {
		return b.value(p.Type, given, path)
	}
	if !p.Optional {
		hint := "give it with --set " + path + "=… or in -f FILE; " + listParameters
		if strings.Contains(path, ".") || ofRecords(p.Type) {
			hint = "give it in -f FILE: a flag cannot contain records"
		}
		b.failAs(problem.Missing, path, "is missing; it must be "+describe(p.Type), hint)
	}
	return nil
}

// ofRecords reports whether a type is a record or a list of records, which --set cannot express.
func ofRecords(t *contract.Type) bool {
	return t.Kind == contract.TypeRecord || t.Kind == contract.TypeList && ofRecords(t.Elem)
}

func (b *binder) fallback(p *contract.Param) any {
	switch {
	case p.Default == contract.DefaultUserKey && b.input.UserKey != "":
		return b.input.UserKey
	case p.Default == contract.DefaultUserKey:
		return PlaceholderKey
	case p.Default != nil:
		return p.Default
	case p.From != "":
		return b.input.Values[p.From]
	case p.Type.Kind == contract.TypeBool:
		return false
	}
	return nil
}

func (b *binder) value(t *contract.Type, given any, path string) *value {
	switch t.Kind {
	case contract.TypeList:
		return b.list(t, given, path)
	case contract.TypeRecord:
		return b.recordValue(t.Record, given, path)
	case contract.TypeBool:
		if v, ok := given.(bool); ok {
			return &value{text: strconv.FormatBool(v), boolean: true}
		}
		b.fail(path, "must be true or false, not "+show(given), "")
		return nil
	}
	text, ok := given.(string)
	if !ok {
		b.fail(path, "must be "+describe(t)+", not "+show(given), "")
		return nil
	}
	switch t.Kind {
	case contract.TypeEnum:
		if slices.Contains(t.Enum, text) {
			return textValue(text)
		}
		b.fail(path, misfit(text, "is not one of its values", "one of "+strings.Join(t.Enum, ", ")), "")
	case contract.TypeMember:
		return b.member(t, text, path)
	case contract.TypePattern:
		return b.subtree(t, text, path)
	default:
		if _, ok := b.holes[text]; ok {
			return textValue(text)
		}
		if err := CheckGrammar(t.Grammar, text); err != nil {
			b.failAs(problem.Grammar, path, misfit(text, "does not fit "+grammarName(t.Grammar), err.Want), cmp.Or(err.Hint, t.Grammar.Hint))
			return nil
		}
		return &value{text: text, grammar: t.Grammar}
	}
	return nil
}

func (b *binder) list(t *contract.Type, given any, path string) *value {
	items, ok := given.([]any)
	if !ok {
		hint := ""
		if given == (problem.Null{}) {
			hint = "omit it, or give a list; [] is the empty list"
		}
		b.fail(path, "must be "+describe(t)+", not "+show(given), hint)
		return nil
	}
	v := &value{isList: true, list: make([]*value, 0, len(items))}
	seen := make(map[string]bool, len(items))
	for i, item := range items {
		at := path + "." + strconv.Itoa(i)
		e := b.value(t.Elem, item, at)
		if e == nil {
			continue
		}
		key := e.identity(&b.scratch)
		if seen[key] {
			b.fail(at, "repeats "+show(item)+", which is already in the list", "")
			continue
		}
		seen[key] = true
		e.path, e.pos = at, b.input.Pos[at]
		if b.unique(t.Unique, e, v.list) {
			v.list = append(v.list, e)
		}
	}
	return v
}

// unique reports whether e differs from all earlier elements in the field that must be unique. If it does not, unique records a problem.
func (b *binder) unique(field string, e *value, before []*value) bool {
	if field == "" || e.fields[field] == nil {
		return true
	}
	text := e.fields[field].text
	for _, f := range before {
		if have := f.fields[field]; have != nil && have.text == text {
			what := "is given twice"
			if f.pos != (problem.Pos{}) {
				what += ", also at " + f.pos.String()
			}
			b.fail(e.path+"."+field, what+"; "+quote(text)+" may be the "+field+" of only one element", "merge the two elements, or remove one")
			return false
		}
	}
	return true
}

func (b *binder) recordValue(r *contract.Record, given any, path string) *value {
	fields := r.Fields
	v := &value{record: r, fields: map[string]*value{}}
	if r.Cases != nil {
		branch, inner, ok := oneCase(given)
		if ok {
			fields, ok = r.Cases[branch]
		}
		if !ok {
			b.fail(path, "must be a case of "+r.Name+" (one of "+strings.Join(sorted.Keys(r.Cases), ", ")+"), not "+show(given), "")
			return nil
		}
		path += "." + branch
		v.branch, v.text, given = branch, branch, inner
	}
	m, ok := given.(map[string]any)
	if !ok {
		b.fail(path, "must be a record with the fields of "+r.Name+", not "+show(given), "")
		return nil
	}
	before := len(b.probs)
	for _, f := range fields {
		if fv := b.param(f, m[f.Name], path+"."+f.Name); fv != nil {
			v.fields[f.Name] = fv
		}
	}
	if len(b.probs) == before { // a field that failed to bind would cause follow-up errors
		b.checkSiblings(fields, v.fields, path+".")
	}
	b.unknown(m, fields, path+".", "field")
	return v
}

// oneCase reads a one-of value: a bare case name, or a map of exactly one case to its fields.
func oneCase(given any) (branch string, fields any, ok bool) {
	switch g := given.(type) {
	case string:
		return g, map[string]any(nil), true
	case map[string]any:
		if len(g) != 1 {
			return "", nil, false
		}
		for k, f := range g {
			if f == nil {
				f = map[string]any{}
			}
			return k, f, true
		}
	}
	return "", nil, false
}
