package matrix

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/profiles"
)

// records reads the record types and their variants. It declares all names first, so that their order in the file does not matter.
func (l *loader) records(n, variants source.Node) {
	fields := n.Fields()
	for _, f := range fields {
		if !id(f, l.c.Records, "record") {
			continue
		}
		if _, taken := l.c.Grammars[f.Name]; taken {
			f.Key.Reject(fmt.Sprintf("record %q has the name of a grammar; use another name", f.Name), "")
			continue
		}
		l.c.Records[f.Name] = &contract.Record{Name: f.Name, Pos: f.Key.Pos()}
	}
	for _, f := range fields {
		if r := l.c.Records[f.Name]; r != nil && r.Pos == f.Key.Pos() {
			l.record(r, f.Value)
		}
	}
	for _, f := range fields {
		if r := l.c.Records[f.Name]; r != nil && containsRecord(r, r, map[*contract.Record]bool{}) {
			f.Key.Reject(fmt.Sprintf("record %q contains itself", f.Name), "")
			r.Fields, r.Cases = nil, nil // break the cycle, so that later walks end
		}
	}
	for _, f := range fields {
		if r := l.c.Records[f.Name]; r != nil && r.Pos == f.Key.Pos() {
			l.siblings(f.Value, r)
		}
	}
	for _, f := range variants.Fields() {
		l.variant(f)
	}
}

func (l *loader) record(r *contract.Record, n source.Node) {
	if !n.Has("one-of") {
		r.Fields = l.fields(n.Fields())
		return
	}
	r.Cases = map[string][]*contract.Param{}
	for _, f := range n.Map("one-of").Get("one-of").Fields() {
		if !contract.IsName(f.Name) {
			f.Key.Reject(fmt.Sprintf("case name %q is not valid; use a letter, then letters, digits, '-' or '_'", f.Name), "")
			continue
		}
		r.Cases[f.Name] = l.fields(f.Value.Entries())
	}
}

func (l *loader) fields(entries []source.Field) []*contract.Param {
	var out []*contract.Param
	for _, f := range entries {
		if !contract.IsName(f.Name) {
			f.Key.Reject(fmt.Sprintf("field name %q is not valid; use a letter, then letters, digits, '-' or '_'", f.Name), "")
			continue
		}
		out = append(out, l.types.Param(f.Name, f.Value))
		if out[len(out)-1].IsUserKey {
			f.Key.Reject("a field cannot be the user's key", "make it a parameter of the profile")
		}
	}
	return out
}

// siblings checks the references between the fields of a record. It runs after all records are read.
func (l *loader) siblings(n source.Node, r *contract.Record) {
	all := [][]*contract.Param{r.Fields}
	for _, name := range sorted.Keys(r.Cases) {
		all = append(all, r.Cases[name])
	}
	for _, fields := range all {
		for _, f := range fields {
			if f.From != "" || f.Also != "" {
				n.Reject(fmt.Sprintf("field %s of a record cannot have also, from or a list default; only parameters can", f.Name), "")
			}
		}
		profiles.Siblings(n, fields)
		l.needs(fields)
	}
}

// needs reads the "needs" conditions of booleans. A condition may name only other fields or parameters at the boolean's own level.
func (l *loader) needs(siblings []*contract.Param) {
	for _, p := range siblings {
		n, ok := l.types.Needs(p)
		if !ok {
			continue
		}
		e := &env{l: l, names: map[string]binding{}}
		for _, q := range siblings {
			e.names[q.Name] = paramBinding(q, q.Name)
		}
		known := sorted.Keys(e.names)
		for _, f := range n.Entries() {
			if name, _, _ := strings.Cut(f.Name, "."); contract.IsName(name) && !slices.Contains(known, name) {
				e.names[name] = binding{} // hide a resource of the same name
				f.Key.Reject(fmt.Sprintf("%s needs %q, which is not one of its siblings", p.Name, name), source.Suggest(name, known))
			}
		}
		p.Needs = conditions(n, []*env{e})
	}
}

// containsRecord reports whether r reaches target through its fields.
func containsRecord(r, target *contract.Record, seen map[*contract.Record]bool) bool {
	params := slices.Clone(r.Fields)
	for _, name := range sorted.Keys(r.Cases) {
		params = append(params, r.Cases[name]...)
	}
	for _, p := range params {
		t := p.Type
		if t.Kind == contract.TypeList {
			t = t.Elem
		}
		if t.Kind != contract.TypeRecord || t.Record == nil {
			continue
		}
		if t.Record == target {
			return true
		}
		if !seen[t.Record] {
			seen[t.Record] = true
			if containsRecord(t.Record, target, seen) {
				return true
			}
		}
	}
	return false
}

// variant reads the subject tokens for each case of a one-of record. It must list exactly the cases that the record has.
func (l *loader) variant(f source.Field) {
	r, ok := l.c.Records[f.Name]
	switch {
	case !ok:
		f.Key.Undeclared(fmt.Sprintf("record %q", f.Name), "", source.Suggest(f.Name, sorted.Keys(l.c.Records)))
		return
	case r.Cases == nil:
		f.Key.Reject(fmt.Sprintf("record %q has no cases; a variant needs a record with one-of", f.Name), "")
		return
	case l.c.Variants[f.Name] != nil:
		again(f.Key, fmt.Sprintf("variant %q is declared twice", f.Name), "another name", l.c.Variants[f.Name].Pos)
		return
	}
	v := &contract.Variant{Name: f.Name, Pos: f.Key.Pos(), Cases: map[string][]contract.Template{}}
	for _, c := range f.Value.Fields() {
		if _, known := r.Cases[c.Name]; !known {
			c.Key.Reject(fmt.Sprintf("case %q is not one of record %s", c.Name, f.Name), source.Suggest(c.Name, sorted.Keys(r.Cases)))
			continue
		}
		v.Cases[c.Name] = l.variantTokens(c.Value, r.Cases[c.Name])
	}
	var missing []string
	for _, name := range sorted.Keys(r.Cases) {
		if _, ok := v.Cases[name]; !ok {
			missing = append(missing, name)
		}
	}
	if len(missing) > 0 && f.Value.IsMap() {
		f.Value.Reject(fmt.Sprintf("variant %s must also list the cases %s", f.Name, strings.Join(missing, ", ")), "")
	}
	l.c.Variants[f.Name] = v
}

func (l *loader) variantTokens(n source.Node, fields []*contract.Param) []contract.Template {
	out := []contract.Template{}
	for _, item := range n.Elements() {
		t, ok := profiles.Template(item)
		if !ok {
			continue
		}
		for _, p := range t.Parts {
			i := slices.IndexFunc(fields, func(f *contract.Param) bool { return len(p.Path) == 1 && f.Name == p.Path[0] })
			if p.Splice {
				item.Reject(fmt.Sprintf("a variant cannot contain a splice, as %q does; use plain placeholders", t.Source), "")
			} else if i >= 0 && fields[i].Optional {
				item.Reject(fmt.Sprintf("field %q is optional, but a variant can use only required fields", p.Path[0]), "")
			}
		}
		malformed(item, samplesOf(t)...)
		out = append(out, t)
	}
	return out
}
