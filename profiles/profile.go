package profiles

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Decl is a declared profile, plus the YAML nodes that can be checked only after the whole contract is read.
type Decl struct {
	*contract.Profile
	Account source.Node
	Derives []source.Node // parallel to Profile.Derive

	InboxChoice source.Node
	Payload     source.Node // the value of max_payload
	Rows        source.Node // rows that are written in the profile
}

// Parse reads one profile file: a map of profile names to declarations. A broken declaration is reported and still returned, so
// that rows which name it are not reported too.
func Parse(root source.Node, scope *Scope) []Decl {
	var out []Decl
	for _, f := range root.Fields() {
		if !contract.IsName(f.Name) {
			f.Key.Reject(fmt.Sprintf("profile name %q is not valid; use a letter, then letters, digits, '-' or '_'", f.Name), "")
			continue
		}
		out = append(out, profile(f, scope))
	}
	return out
}

// ConnID is the parameter that names the inbox of one connection. Its default is the user's public key.
const ConnID = "connId"

const defaultLifetime = 30 * 24 * time.Hour

// Stated returns the value of a key that is required in a strict contract and optional in any other.
func (s *Scope) Stated(m source.Map, key string) source.Node {
	if s.Strict {
		return m.Need(key)
	}
	return m.Get(key)
}

// settings reads the keys of a profile other than its parameters.
func settings(f source.Field, m source.Map, scope *Scope) Decl {
	p := &contract.Profile{Name: f.Name, Pos: f.Key.Pos(), Trust: contract.TrustUntrusted}
	d := Decl{Profile: p, Account: scope.Stated(m, "account"), InboxChoice: m.Get("inbox"), Payload: m.Get("max_payload"),
		Rows: m.Get("rows")}
	if p.Home = cmp.Or(d.Account.Text(), scope.Home); p.Home == contract.SystemAccount {
		p.Trust = contract.TrustSystem
	}
	p.Trust = cmp.Or(scope.Stated(m, "trust").OneOf(contract.TrustUntrusted, contract.TrustSinglePurpose, contract.TrustProvisioning,
		contract.TrustSystem, contract.TrustSealed), p.Trust)
	p.Lifetime = lifetime(scope.Stated(m, "lifetime"))
	p.Gate = int(m.Get("gate").Int(1, math.MaxInt32))
	p.Subs = m.Get("subs").Int(1, math.MaxInt32)
	p.ConnTypes, p.SourceNetworks = connectionTypes(m.Get("connection_types")), sourceNetworks(m.Get("source_networks"))
	p.Cite = Cite(m.Get("cite"))
	return d
}

func profile(f source.Field, scope *Scope) Decl {
	m := f.Value.Map("account", "trust", "lifetime", "gate", "subs", "params", "derive", "tags", "family", "cite", "inbox",
		"connection_types", "max_payload", "source_networks", "rows")
	d := settings(f, m, scope)
	p := d.Profile
	p.Family = family(m.Get("family"))
	names := map[string]bool{"space": true}
	if p.Family != nil {
		names[p.Family.Param] = true
	}
	for _, e := range m.Get("params").Fields() {
		if claim(names, e) {
			p.Params = append(p.Params, scope.Param(e.Name, e.Value))
			checkUserKey(p, e)
		}
	}
	if scope.ConnID != nil && !names[ConnID] {
		names[ConnID] = true
		p.Params = slices.Insert(p.Params, 0, &contract.Param{Name: ConnID, Pos: p.Pos, Default: contract.DefaultUserKey,
			Type: &contract.Type{Kind: contract.TypeScalar, Grammar: scope.ConnID}})
	}
	Siblings(m.Get("params"), p.Params)
	for _, e := range m.Get("derive").Fields() {
		if t, ok := Template(e.Value); claim(names, e) && ok {
			p.Derive, d.Derives = append(p.Derive, contract.Derive{Name: e.Name, Text: t}), append(d.Derives, e.Value)
		}
	}
	also(m.Get("params"), p.Params, names)
	p.Tags = tags(m.Get("tags"), names)
	return d
}

// also checks that each parameter's alias ("also") is a valid name that the profile does not use otherwise.
func also(params source.Node, list []*contract.Param, names map[string]bool) {
	taken := maps.Clone(names)
	for _, p := range list {
		switch {
		case p.Also == "":
			continue
		case !contract.IsName(p.Also):
			params.Reject(fmt.Sprintf("parameter %s: also %q is not a valid name; use a letter, then letters, digits, '-' or '_'", p.Name, p.Also), "")
		case taken[p.Also]:
			params.Reject(fmt.Sprintf("parameter %s: also %q is already taken in this profile", p.Name, p.Also), "")
		}
		taken[p.Also] = true
	}
}

// Siblings checks the references among the parameters of a profile or the fields of a record. "from" must name another scalar, and a list's
// "default" another list of scalars. "within" must name a list of scalars, or a scalar field of a list of records ("commands.name").
// "unique" must name a required scalar field of the listed records.
func Siblings(n source.Node, params []*contract.Param) {
	for _, p := range params {
		switch {
		case p.From == "":
		case p.Type.Kind != contract.TypeList:
			if !slices.ContainsFunc(params, func(q *contract.Param) bool {
				return q.Name == p.From && q != p && q.From == "" && q.Type.Kind == contract.TypeScalar
			}) {
				n.Reject(fmt.Sprintf("%s refers to %q, which must be another scalar beside it that has no from itself", p.Name, p.From), "")
			}
		case p.From == p.Name || !coveredBy(params, p.From, false):
			n.Reject(fmt.Sprintf("%s refers to %q, which must be another list of scalars beside it", p.Name, p.From), "")
		}
		if field := p.Type.Unique; field != "" && !hasScalar(p.Type.Elem, field) {
			n.Reject(fmt.Sprintf("%s is unique in %q, which must be a required scalar field of the records that it lists", p.Name, field), "")
		}
		if p.Within != "" && (p.Within == p.Name || !coveredBy(params, p.Within, true)) {
			n.Reject(fmt.Sprintf(`%s refers to %q, which must be another list of scalars beside it, or "LIST.FIELD" of a list of records`, p.Name,
				p.Within), "")
		}
	}
}

// coveredBy reports whether path names a list of scalars or, if fields is set, a scalar field of a list of records.
func coveredBy(params []*contract.Param, path string, fields bool) bool {
	name, field, dotted := strings.Cut(path, ".")
	at := slices.IndexFunc(params, func(p *contract.Param) bool { return p.Name == name && p.Type.Kind == contract.TypeList })
	if at < 0 || dotted && !fields {
		return false
	}
	elem := params[at].Type.Elem
	if !dotted {
		return elem.Kind == contract.TypeScalar
	}
	return hasField(elem, field, func(f *contract.Param) bool { return f.Type.Kind == contract.TypeScalar })
}

// hasScalar reports whether a record has a required scalar field of that name.
func hasScalar(t *contract.Type, field string) bool {
	return hasField(t, field, func(f *contract.Param) bool { return f.Type.Kind == contract.TypeScalar && !f.Optional })
}

func hasField(t *contract.Type, name string, is func(*contract.Param) bool) bool {
	return t.Kind == contract.TypeRecord && slices.ContainsFunc(t.Record.Fields, func(f *contract.Param) bool { return f.Name == name && is(f) })
}

// claim reserves a name in the profile's scope. It refuses a duplicate, which would shadow the earlier parameter or derived name.
func claim(names map[string]bool, e source.Field) bool {
	switch {
	case !contract.IsName(e.Name):
		e.Key.Reject(fmt.Sprintf("name %q is not valid; use a letter, then letters, digits, '-' or '_'", e.Name), "")
		return false
	case names[e.Name]:
		e.Key.Reject(fmt.Sprintf("name %q is already taken in this profile", e.Name), "")
		return false
	}
	names[e.Name] = true
	return true
}

func tags(n source.Node, names map[string]bool) []string {
	out := n.Strings()
	for _, item := range n.Elements() {
		if name := item.Text(); name != "" && !names[name] {
			item.Undeclared(fmt.Sprintf("tag %q", name), "a parameter or derived name of the profile", source.Suggest(name, sorted.Keys(names)))
		}
	}
	return out
}

// lifetime reads a profile's lifetime class with its durations. If only a duration is given, the class is "standing".
func lifetime(n source.Node) contract.Lifetime {
	if !n.Given() {
		return contract.Lifetime{Class: contract.LifetimeStanding, Default: defaultLifetime}
	}
	if n.IsText() && n.Text() == contract.Never {
		return contract.Lifetime{Class: contract.LifetimeStanding, Default: contract.Forever}
	} else if n.IsText() {
		l := contract.Lifetime{Class: contract.LifetimeStanding, Default: n.Duration()}
		if l.Default == 0 && strings.HasPrefix(n.Text(), "0") { // Duration has already reported any invalid text
			n.Reject("lifetime must be more than zero", "")
		}
		return l
	}
	m := n.Map("class", "default", "max")
	l := contract.Lifetime{Class: m.Need("class").OneOf(contract.LifetimeOneShot, contract.LifetimeStanding, contract.LifetimeNone)}
	def, most := m.Get("default"), m.Get("max")
	l.Default, l.Max = def.Duration(), most.Duration()
	switch {
	case l.Class == contract.LifetimeNone && (def.Given() || most.Given()):
		n.Reject("lifetime none cannot have default or max", "")
	case l.Class != "" && l.Class != contract.LifetimeNone && !def.Given():
		n.Reject("missing key \"default\"; lifetime class "+l.Class+" needs a duration", "")
	case l.Class != contract.LifetimeNone && def.IsText() && l.Default == 0:
		def.Reject("default lifetime must be more than zero", "")
	case most.Given() && l.Max < l.Default:
		most.Reject("max lifetime "+most.Text()+" is below the default of "+def.Text(), "")
	}
	return l
}

func family(n source.Node) *contract.Family {
	fields := n.Fields()
	if len(fields) > 1 {
		n.Reject(fmt.Sprintf("family must have exactly one parameter, not %d", len(fields)), "")
	}
	if len(fields) == 0 {
		return nil
	}
	m := fields[0].Value.Map("of", "where")
	return &contract.Family{Param: fields[0].Name, Of: m.Need("of").OneOf("kinds"), Where: Flags(m.Get("where"))}
}

// Template reads a template, or {literal: TEXT} for a text without placeholders. It returns false if the value is missing or invalid.
func Template(n source.Node) (contract.Template, bool) {
	if n.Has(contract.LiteralKey) {
		text := n.Map(contract.LiteralKey).Get(contract.LiteralKey).Text()
		return contract.Lit(text), text != ""
	}
	text := n.Text()
	if text == "" {
		return contract.Template{}, false
	}
	t, err := contract.ParseTemplate(text)
	if err != nil {
		n.Reject(err.Error(), "")
		return contract.Template{}, false
	}
	return t, true
}

// Cite reads a citation: one line that names a clause, such as "§9 item 4", or gives any other reason.
func Cite(n source.Node) string {
	text := n.Text()
	if len(text) > 300 || strings.TrimSpace(text) != text || strings.ContainsFunc(text, func(r rune) bool { return r < ' ' }) {
		n.Reject(fmt.Sprintf(`cite must be one line of at most 300 bytes, such as "§9 item 4" or "for billing", not %q`, text), "")
	}
	return text
}

// Kinds returns the record kinds that a filter selects, by name; a nil filter selects all.
func Kinds(all map[string]*contract.Kind, where map[string]bool) []*contract.Kind {
	return slices.DeleteFunc(sorted.Values(all), func(k *contract.Kind) bool { return !k.Has(where) })
}
