package profiles

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Scope holds the declarations that a type may refer to: grammars, records, record kinds and resources.
type Scope struct {
	Strict bool              // the contract has strict: true, so some optional keys are required
	Home   string            // the account of a profile that names none
	ConnID *contract.Grammar // if set, a profile that does not declare the parameter [ConnID] gets it

	Grammars  map[string]*contract.Grammar
	Records   map[string]*contract.Record
	Kinds     map[string]*contract.Kind
	Resources map[string]*contract.Resource
	needs     map[*contract.Param]source.Node
}

// Needs returns the unparsed "needs" conditions of a boolean. They can be parsed only after all types are known.
func (s *Scope) Needs(p *contract.Param) (source.Node, bool) {
	n, ok := s.needs[p]
	return n, ok
}

func (s *Scope) need(p *contract.Param, n source.Node) {
	if s.needs == nil {
		s.needs = map[*contract.Param]source.Node{}
	}
	s.needs[p] = n
}

// forms are the keys that select the form of a type written as a map, in order of precedence.
var forms = []string{"list", "enum", "grammar", "record", "token", "dotted", "pattern", "of", "bool", "optional"}

// Param reads one parameter of a profile or field of a record: its type, whether it is optional, and its default. An invalid type is
// reported and left without a kind, so that its uses are not reported again.
func (s *Scope) Param(name string, n source.Node) *contract.Param {
	p := &contract.Param{Name: name, Pos: n.Pos(), Type: &contract.Type{}}
	if n.IsList() {
		p.Type = &contract.Type{Kind: contract.TypeEnum, Enum: enum(n)}
		return p
	}
	if !n.IsMap() {
		p.Type = s.named(n)
		return p
	}
	i := slices.IndexFunc(forms, n.Has)
	if i < 0 {
		n.Reject(name+" has no type; give it one of the keys "+strings.Join(forms, ", "), "")
		return p
	}
	s.form(p, forms[i], n)
	return p
}

func (s *Scope) form(p *contract.Param, form string, n source.Node) {
	var m source.Map
	switch form {
	case "list":
		m = n.Map("list", "optional", "default", "within", "unique", "also")
		p.Type = &contract.Type{Kind: contract.TypeList, Elem: s.element(m.Get("list")), Unique: m.Get("unique").Text()}
		p.Optional = m.Get("optional").Bool()
		p.From, p.Within = m.Get("default").Text(), m.Get("within").Text()
	case "enum":
		m = n.Map("enum", "default", "optional", "also")
		p.Type = &contract.Type{Kind: contract.TypeEnum, Enum: enum(m.Get("enum"))}
		p.Optional = m.Get("optional").Bool()
		if d := m.Get("default"); d.Given() {
			p.Default = d.OneOf(p.Type.Enum...)
		}
	case "grammar":
		m = n.Map("grammar", "default", "from", "optional", "also", "is")
		p.Type = &contract.Type{Kind: contract.TypeScalar, Grammar: s.grammarNamed(m.Get("grammar"))}
		if p.Type.Grammar == nil {
			p.Type = &contract.Type{}
		}
		scalarExtras(p, m)
		userKey(p, m)
	case "token", "dotted":
		m = n.Map("token", "dotted", "max", "wildcards", "as-token", "hint", "default", "from", "optional", "also")
		p.Type = &contract.Type{Kind: contract.TypeScalar, Grammar: grammar("", m)}
		scalarExtras(p, m)
	case "record":
		m = n.Map("record", "optional", "also")
		p.Type, p.Optional = s.recordNamed(m.Get("record")), m.Get("optional").Bool()
	case "bool":
		m = n.Map("bool", "needs", "hint", "also")
		s.boolean(p, m)
	case "of":
		m = n.Map("of", "where", "optional", "also")
		m.Get("of").OneOf("kinds")
		p.Type = &contract.Type{Kind: contract.TypeMember, Of: "kinds", Within: where(m.Get("where"))}
		p.Optional = m.Get("optional").Bool()
	case "pattern":
		m = n.Map("pattern", "within", "never", "own", "optional", "also")
		s.pattern(p, m)
	default:
		m = n.Map("optional", "also")
		s.optional(p, m)
	}
	p.Also = m.Get("also").Text()
}

// optional reads {optional: T}, a T that may be absent.
func (s *Scope) optional(p *contract.Param, m source.Map) {
	inner := s.Param(p.Name, m.Get("optional"))
	if needs, ok := s.Needs(inner); ok {
		s.need(p, needs)
	}
	inner.Pos, inner.Optional = p.Pos, true
	*p = *inner
}

// boolean reads {bool: DEFAULT} and the conditions that must hold when the value is true.
func (s *Scope) boolean(p *contract.Param, m source.Map) {
	p.Type, p.Default = &contract.Type{Kind: contract.TypeBool}, m.Get("bool").Bool()
	needs, hint := m.Get("needs"), m.Get("hint")
	p.Hint = hint.Text()
	if needs.Given() {
		s.need(p, needs)
	} else if hint.Given() {
		hint.Reject("a boolean can have hint only together with needs", "")
	}
}

// element reads the type of a list's elements, which can be neither optional nor have a default.
func (s *Scope) element(n source.Node) *contract.Type {
	e := s.Param("element", n)
	if e.Optional || (e.Default != nil && e.Type.Kind != contract.TypeBool) {
		n.Reject("an element of a list cannot be optional or have a default", "")
	}
	if _, needs := s.Needs(e); needs || e.Also != "" {
		n.Reject("an element of a list cannot have needs or also", "")
	}
	if e.Type.Kind == contract.TypeList {
		n.Reject("a list cannot contain lists, only scalars or records", "")
		return &contract.Type{}
	}
	return e.Type
}

// scalarExtras reads "optional", "default" and "from" of a scalar.
func scalarExtras(p *contract.Param, m source.Map) {
	p.Optional = m.Get("optional").Bool()
	d, from := m.Get("default"), m.Get("from")
	p.From = from.Text()
	if d.Given() && from.Given() {
		from.Reject("default and from exclude each other", "")
	}
	if !d.Given() {
		return
	}
	text := d.Text()
	p.Default = text
	g := p.Type.Grammar
	if text == "" || text == contract.DefaultUserKey || g == nil || g.Token == nil {
		return
	}
	segments := []string{text}
	if g.Dotted {
		segments = strings.Split(text, ".")
	}
	if last := len(segments) - 1; g.Tail && segments[last] == ">" {
		segments = segments[:last]
	}
	if slices.ContainsFunc(segments, func(s string) bool { return !g.Token.MatchString(s) }) {
		d.Reject(fmt.Sprintf("default %q does not fit its grammar, %s", text, g.Source), "")
	}
}

func (s *Scope) pattern(p *contract.Param, m source.Map) {
	id := m.Get("pattern").Text()
	if _, ok := s.Resources[id]; id != "" && !ok {
		m.Get("pattern").Undeclared(fmt.Sprintf("resource %q", id), "", source.Suggest(id, sorted.Keys(s.Resources)))
	}
	p.Type = &contract.Type{Kind: contract.TypePattern, Of: id, Within: filter(m.Get("within")), Never: filter(m.Get("never"))}
	p.Optional = m.Get("optional").Bool()
	if own := m.Get("own"); own.Given() {
		p.Type.Own = own.Strings()
		s.own(own, p.Type)
	}
}

// own checks that each placeholder listed in "own" has a fixed position in every key that uses it. So it, and every placeholder before it, must
// be exactly one token.
func (s *Scope) own(n source.Node, t *contract.Type) {
	found := map[string]bool{}
	for _, k := range sorted.Values(s.Kinds) {
		certain := true
		for _, token := range k.Tokens() {
			if !strings.ContainsAny(token, "{}") {
				continue
			}
			name := strings.Trim(token, "{}")
			g := s.Grammars[name]
			certain = certain && g != nil && (!g.Dotted || g.AsToken != nil)
			if !slices.Contains(t.Own, name) {
				continue
			}
			if found[name] = true; !certain && k.Admitted(t) {
				n.Reject(fmt.Sprintf("own %q has no fixed position in the key %q of kind %s", name, k.Key.Source, k.Name),
					"up to it, use only one-token placeholders, each named after its grammar")
			}
		}
	}
	for _, name := range t.Own {
		if !found[name] {
			n.Reject(fmt.Sprintf("own %q is not a placeholder in the key of any kind", name), "")
		}
	}
}

func (s *Scope) named(n source.Node) *contract.Type {
	name := n.Text()
	if name == "" {
		return &contract.Type{}
	}
	if g, ok := s.Grammars[name]; ok {
		return &contract.Type{Kind: contract.TypeScalar, Grammar: g}
	}
	if r, ok := s.Records[name]; ok {
		return &contract.Type{Kind: contract.TypeRecord, Record: r}
	}
	known := slices.Concat(sorted.Keys(s.Grammars), sorted.Keys(s.Records))
	n.Undeclared(fmt.Sprintf("type %q", name), "a grammar or a record", source.Suggest(name, known))
	return &contract.Type{}
}

func (s *Scope) grammarNamed(n source.Node) *contract.Grammar {
	name := n.Text()
	g, ok := s.Grammars[name]
	if name != "" && !ok {
		n.Undeclared(fmt.Sprintf("grammar %q", name), "", source.Suggest(name, sorted.Keys(s.Grammars)))
	}
	return g
}

func (s *Scope) recordNamed(n source.Node) *contract.Type {
	name := n.Text()
	if r, ok := s.Records[name]; ok {
		return &contract.Type{Kind: contract.TypeRecord, Record: r}
	}
	if name != "" {
		n.Undeclared(fmt.Sprintf("record %q", name), "", source.Suggest(name, sorted.Keys(s.Records)))
	}
	return &contract.Type{}
}

// enum reads the values of an enumeration. Each must be a valid subject token.
func enum(n source.Node) []string {
	words := n.Strings()
	for i, item := range n.Elements() {
		if i < len(words) && strings.ContainsAny(words[i], ".*> \t\r\n{}") {
			item.Reject(fmt.Sprintf("enumeration word %q is not one token; it cannot contain '.', '*', '>', a brace or a space", words[i]), "")
		}
	}
	return words
}

var flags = contract.KindFlags()

// Flags reads a selection of record kinds by their flags. It returns nil if none is given.
func Flags(n source.Node) map[string]bool {
	if f := where(n); f != nil {
		return f.Where
	}
	return nil
}

// where reads {flag: bool, ...}. It returns nil if the value is missing.
func where(n source.Node) *contract.Filter {
	if !n.Given() {
		return nil
	}
	f := &contract.Filter{Of: "kinds", Where: map[string]bool{}}
	for _, e := range n.Fields() {
		if !slices.Contains(flags, e.Name) {
			e.Key.Reject(fmt.Sprintf("unknown flag %q; use one of %s", e.Name, strings.Join(flags, ", ")), source.Suggest(e.Name, flags))
			continue
		}
		f.Where[e.Name] = e.Value.Bool()
	}
	return f
}

// filter reads "kinds where FLAG" or "kinds where not FLAG". It returns nil if the value is missing.
func filter(n source.Node) *contract.Filter {
	text := n.Text()
	if text == "" {
		return nil
	}
	words := strings.Fields(text)
	want := true
	if len(words) == 4 && words[2] == "not" {
		want, words = false, slices.Delete(words, 2, 3)
	}
	if len(words) != 3 || words[0] != "kinds" || words[1] != "where" || !slices.Contains(flags, words[2]) {
		n.Reject(fmt.Sprintf(`%s must be "kinds where FLAG" or "kinds where not FLAG", not %q; FLAG is one of %s`, n.Name(), text,
			strings.Join(flags, ", ")), "")
		return nil
	}
	return &contract.Filter{Of: words[0], Where: map[string]bool{words[2]: want}}
}
