package compile

import (
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// checkSiblings checks the constraints between parameters, or between the fields of a record.
func (b *binder) checkSiblings(params []*contract.Param, bound map[string]*value, prefix string) {
	for _, p := range params {
		b.checkWithin(p, bound, prefix)
		b.needs(p, bound, prefix)
	}
}

// checkWithin checks that each element of a list is covered by the list named in p.Within. For example, the channels joined at boot must be in
// the read ACL.
func (b *binder) checkWithin(p *contract.Param, bound map[string]*value, prefix string) {
	list := bound[p.Name]
	if p.Within == "" || list == nil || b.holes != nil { // holes cannot be compared
		return
	}
	name, field, _ := strings.Cut(p.Within, ".")
	limit := listTexts(bound[name], field)
	patterns := make([]subject.Pattern, len(limit))
	for i, text := range limit {
		patterns[i] = subject.Pattern(text)
	}
	for i, v := range list.list {
		w, outside := subject.WitnessOutside(subject.Pattern(v.text), patterns)
		if !outside {
			continue
		}
		at := fmt.Sprintf("%s%s.%d", prefix, p.Name, i)
		if w == v.text && field != "" {
			b.fail(at, misfit(v.text, "is missing from "+p.Within, "one of "+strings.Join(limit, ", ")), "add it there")
			continue
		}
		b.fail(at, "has the value "+quote(v.text)+", which reaches "+quote(w)+", but "+p.Within+" does not cover that", "")
	}
}

// listTexts returns the texts of a list, or of one field of its records.
func listTexts(v *value, field string) []string {
	if v == nil {
		return nil
	}
	var out []string
	for _, e := range v.list {
		if field != "" {
			e = e.fields[field]
		}
		if e != nil {
			out = append(out, e.text)
		}
	}
	return out
}

// needs checks the conditions that other parameters or fields must meet when the boolean p is true.
func (b *binder) needs(p *contract.Param, bound map[string]*value, prefix string) {
	if v := bound[p.Name]; v == nil || v.text != "true" {
		return
	}
	for i := range p.Needs {
		c := &p.Needs[i]
		v := bound[c.Path[0]].at(c.Path[1:])
		if ok, err := meets(c, v); err != nil || !ok {
			b.fail(prefix+p.Name, "is true, but "+strings.Join(c.Path, ".")+" "+unmet(c.Kind)+" (found "+showValue(v)+", expected "+describeCond(c)+")",
				p.Hint)
		}
	}
}

// unmet describes how a condition failed.
func unmet(kind contract.CondKind) string {
	switch kind {
	case contract.CondPresent:
		return "is absent"
	case contract.CondAbsent:
		return "is given"
	case contract.CondHas:
		return "lacks an element"
	case contract.CondAny:
		return "has no element as it is needed"
	}
	return "is something else"
}

func describeCond(c *contract.Cond) string {
	switch c.Kind {
	case contract.CondPresent:
		return "a value"
	case contract.CondAbsent:
		return "none"
	case contract.CondHas:
		return quote(c.Values[0]) + " among them"
	case contract.CondAny:
		parts := make([]string, len(c.Sub))
		for i := range c.Sub {
			parts[i] = strings.Join(c.Sub[i].Path, ".") + ": " + describeCond(&c.Sub[i])
		}
		return "one with " + strings.Join(parts, ", ")
	}
	return strings.Join(c.Values, " or ")
}

func showValue(v *value) string {
	switch {
	case !v.present():
		return "nothing"
	case v.isList && v.list[0].fields == nil:
		return quote(strings.Join(listTexts(v, ""), ", "))
	case v.isList:
		return fmt.Sprintf("%d elements", len(v.list))
	case v.fields != nil:
		return "a record"
	}
	return quote(v.text)
}
