package compile

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Site is the context of a template: a row or a lifecycle, and one profile.
type Site struct {
	Profile *contract.Profile // may be nil
	Space   string            // "" makes it a hole, like the other parameters
	Each    []contract.Each
	When    []contract.Cond // only conditions that select cases of a one-of record are used
}

// Forms returns the forms that a template can take when no parameter is known: one for each combination of the one-of cases that it uses.
func (e *Evaluator) Forms(at Site, t contract.Template) (out [][]Segment, err error) {
	for n, todo := 0, [][]int{nil}; len(todo) > 0; n++ {
		if n == MaxGrants {
			return nil, fmt.Errorf("template %s has more than %d forms", quote(t.Source), MaxGrants)
		}
		r := &formRun{Site: at, holes: holes{}, picks: todo[0]}
		text, err := r.scope(e).Text(t)
		if err == nil {
			out = append(out, r.holes.split(text))
		} else if !errors.Is(err, errNoCase) {
			return nil, err
		}
		todo = append(r.others, todo[1:]...)
	}
	return out, nil
}

var errNoCase = errors.New("the conditions exclude every case")

// formRun is one evaluation of a template. Where a value has alternatives, it takes one and records the others for further runs.
type formRun struct {
	Site
	holes  holes
	picks  []int   // the alternative taken at each choice
	made   int     // choices so far
	others [][]int // the picks of the further runs
}

// choose returns which of n alternatives this run takes.
func (r *formRun) choose(n int) int {
	if r.made == len(r.picks) {
		for i := 1; i < n; i++ {
			r.others = slices.Insert(r.others, i-1, append(slices.Clone(r.picks), i))
		}
		r.picks = append(r.picks, 0)
	}
	r.made++
	return r.picks[r.made-1]
}

// scope binds every parameter and every "each" item to a hole. An item that does not resolve stays undeclared.
func (r *formRun) scope(e *Evaluator) *Scope {
	params := map[string]*value{}
	if r.Profile != nil {
		for _, p := range parameters(e.c, r.Profile) {
			params[p.Name] = r.unknown(Hole{Name: p.Name, Type: p.Type, Optional: p.Optional, Param: true})
		}
	}
	if r.Space != "" {
		params[SpaceParam] = textValue(r.Space)
	}
	s := scopeOf(e.c, e.topology, r.Profile, params, Input{})
	for _, item := range r.Each {
		if item.Path != nil {
			if list, _ := s.path(item.Path); list != nil && list.isList {
				s = s.with(item.As, r.unknown(Hole{Name: item.As, Type: r.holes[list.text].Type.Elem}))
			}
		} else if list, _ := s.elements(item); len(list) > 0 {
			s = s.with(item.As, r.oneOf(s, item.As, list))
		}
	}
	return s
}

// oneOf returns a value that represents any element of a literal list: an enum hole or, if the elements contain holes, one element per run.
func (r *formRun) oneOf(s *Scope, name string, list []*value) *value {
	t := &contract.Type{Kind: contract.TypeEnum}
	for _, v := range list {
		if t.Enum = append(t.Enum, v.text); strings.Contains(v.text, "{") {
			return list[r.choose(len(list))]
		}
	}
	return &value{text: r.holes.mark(Hole{Name: name, Type: t}), open: &openValue{field: func(field string) (_ *value, err error) {
		fields := make([]*value, len(list))
		for i, v := range list {
			if fields[i], _, err = s.field(v, field); fields[i] == nil {
				return nil, err
			}
		}
		return r.oneOf(s, name+"."+field, fields), nil
	}}}
}

// unknown returns the value of a hole.
func (r *formRun) unknown(h Hole) *value {
	v := &value{isList: h.Type.Kind == contract.TypeList}
	switch record := h.Type.Record; h.Type.Kind {
	case contract.TypeMember: // the row decides what a kind's key looks like
		v.open = &openValue{field: func(field string) (*value, error) {
			return textValue(r.holes.mark(Hole{Name: h.Name + "." + field})), nil
		}}
	case contract.TypeRecord:
		v.open = &openValue{field: func(field string) (*value, error) { return r.field(h.Name, record, field), nil }}
		if record.Cases == nil {
			v.record = record
			break
		}
		v.open.branch = func() (*value, error) { return r.branch(h.Name, record) }
		h.Type = &contract.Type{Kind: contract.TypeEnum, Enum: sorted.Keys(record.Cases)}
	}
	v.text = r.holes.mark(h)
	return v
}

// cases returns the cases of a record that the site's conditions admit.
func (r *formRun) cases(name string, record *contract.Record) []string {
	out := sorted.Keys(record.Cases)
	for _, c := range r.When {
		if strings.Join(c.Path, ".") == name && (c.Kind == contract.CondEqual || c.Kind == contract.CondIn) {
			out = slices.DeleteFunc(out, func(branch string) bool { return !slices.Contains(c.Values, branch) })
		}
	}
	return out
}

// field chooses among the types that a field has in the cases of a record; nil if it has none.
func (r *formRun) field(name string, record *contract.Record, field string) *value {
	var found []*contract.Param
	all := record.Fields
	for _, branch := range r.cases(name, record) {
		all = slices.Concat(all, record.Cases[branch])
	}
	for _, p := range all {
		same := func(q *contract.Param) bool {
			return p.Type.Kind == contract.TypeScalar && p.Type.Grammar == q.Type.Grammar
		}
		if p.Name == field && !slices.ContainsFunc(found, same) {
			found = append(found, p)
		}
	}
	if found == nil {
		return nil
	}
	p := found[r.choose(len(found))]
	return r.unknown(Hole{Name: name + "." + field, Type: p.Type, Optional: p.Optional})
}

// branch chooses a case of a one-of record.
func (r *formRun) branch(name string, record *contract.Record) (*value, error) {
	cases := r.cases(name, record)
	if len(cases) == 0 {
		return nil, errNoCase
	}
	v := &value{record: record, branch: cases[r.choose(len(cases))], fields: map[string]*value{}}
	for _, p := range record.Cases[v.branch] {
		v.fields[p.Name] = r.unknown(Hole{Name: name + "." + p.Name, Type: p.Type, Optional: p.Optional})
	}
	return v, nil
}
