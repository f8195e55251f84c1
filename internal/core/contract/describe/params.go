package describe

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Param describes a parameter of a profile to the user who must supply its value.
type Param struct {
	Name     string `json:"name"`
	Shape    string `json:"shape"`
	Required bool   `json:"required"`
	Default  string `json:"default"`
	Hint     string `json:"hint"`
	Also     string `json:"also"` // an alias for this parameter in a parameter file, or ""
}

// Params describes the parameters of a profile in declaration order. The family parameter comes first.
func Params(c *contract.Contract, p *contract.Profile) []Param {
	out := []Param{}
	if f := p.Family; f != nil {
		out = append(out, Param{Name: f.Param, Shape: members(c, &contract.Filter{Of: f.Of, Where: f.Where}), Required: true})
	}
	for _, param := range p.Params {
		s := Param{Name: param.Name, Shape: shape(c, param.Type), Default: param.From}
		if param.From != "" && param.Type.Kind != contract.TypeList {
			s.Default = "{" + param.From + "}" // the braces distinguish a reference from literal text
		}
		if param.Default != nil {
			s.Default = fmt.Sprint(param.Default)
		}
		s.Required = !param.Optional && s.Default == "" && param.Type.Kind != contract.TypeBool
		if param.Type.Grammar != nil {
			s.Hint = param.Type.Grammar.Hint
		}
		s.Also = param.Also
		out = append(out, s)
	}
	return out
}

// shape writes a type in the words of the contract format.
func shape(c *contract.Contract, t *contract.Type) string {
	switch t.Kind {
	case contract.TypeList:
		if t.Unique != "" {
			return "list of " + shape(c, t.Elem) + ", each " + t.Unique + " once"
		}
		return "list of " + shape(c, t.Elem)
	case contract.TypeEnum:
		return strings.Join(t.Enum, "|")
	case contract.TypeRecord:
		return t.Record.Name
	case contract.TypeBool:
		return "true|false"
	case contract.TypeMember:
		return members(c, t.Within)
	case contract.TypePattern:
		return "a subtree of " + t.Of
	}
	return cmp.Or(t.Grammar.Name, t.Grammar.Source)
}

// members lists the kinds that a filter selects, in one phrase.
func members(c *contract.Contract, f *contract.Filter) string {
	var names []string
	for _, k := range sorted.Values(c.Kinds) {
		if f.Holds(k) {
			names = append(names, k.Name)
		}
	}
	if len(names) == 0 {
		return "a member of kinds, of which this contract has none"
	}
	return "a member of kinds: " + strings.Join(names, ", ")
}

// Record describes a record in the syntax of a parameter file.
type Record struct {
	Name  string
	Lines []string // one per field, or one per case of a one-of record
}

// Records describes the records that a profile's parameters use. Each appears once, before the records nested in it.
func Records(c *contract.Contract, p *contract.Profile) []Record {
	var out []Record
	seen := map[string]bool{}
	var add func(*contract.Type)
	add = func(t *contract.Type) {
		if t.Kind == contract.TypeList {
			t = t.Elem
		}
		if t.Kind != contract.TypeRecord || seen[t.Record.Name] {
			return
		}
		seen[t.Record.Name] = true
		out = append(out, record(c, t.Record))
		for _, f := range t.Record.Fields {
			add(f.Type)
		}
	}
	for _, param := range p.Params {
		add(param.Type)
	}
	return out
}

func record(c *contract.Contract, r *contract.Record) Record {
	out := Record{Name: r.Name}
	for _, f := range r.Fields {
		out.Lines = append(out.Lines, field(c, f))
	}
	for _, name := range sorted.Keys(r.Cases) {
		fields := make([]string, len(r.Cases[name]))
		for i, f := range r.Cases[name] {
			fields[i] = field(c, f)
		}
		line := "one of: " + name
		if len(fields) > 0 {
			line = fmt.Sprintf("one of: {%s: {%s}}", name, strings.Join(fields, ", "))
		}
		out.Lines = append(out.Lines, line)
	}
	return out
}

// field describes one field of a record, with its constraints.
func field(c *contract.Contract, f *contract.Param) string {
	text := f.Name + ": " + shape(c, f.Type)
	switch {
	case f.Optional:
		text += " (optional)"
	case f.Default != nil:
		text += fmt.Sprintf(" (default %v)", f.Default)
	}
	if f.Within != "" {
		text += ", within " + f.Within
	}
	if f.Hint != "" {
		text += "; " + f.Hint
	}
	return text
}
