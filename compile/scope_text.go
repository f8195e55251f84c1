package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// path resolves {a.b.c}. A nil value is an absent optional.
func (s *Scope) path(path []string) (*value, error) {
	v, err := s.lookup(path[0])
	if err != nil {
		return nil, err
	}
	for i, field := range path[1:] {
		if v == nil {
			return nil, nil
		}
		next, ok, err := s.field(v, field)
		if err != nil {
			return nil, err
		}
		if !ok {
			return nil, fmt.Errorf("{%s} has no field %q", strings.Join(path[:i+1], "."), field)
		}
		v = next
	}
	return v, nil
}

// field returns a field of a value. A nil value with true is an absent optional field.
func (s *Scope) field(v *value, field string) (*value, bool, error) {
	switch {
	case v.open != nil:
		next, err := v.open.field(field)
		return next, next != nil, err
	case v.kind != nil && field == "key":
		key := *s
		key.inKey = true
		text, err := key.Text(v.kind.Key)
		return textValue(text), true, err
	case v.resource != nil && field == "name":
		return v, true, nil
	case v.resource != nil && field == "bucket" && v.resource.Bucket:
		return textValue(bucketOf(v.text)), true, nil
	}
	next, ok := v.fields[field]
	return next, ok || hasField(v.record, field), nil
}

func hasField(r *contract.Record, name string) bool {
	if r == nil {
		return false
	}
	is := func(p *contract.Param) bool { return p.Name == name }
	if slices.ContainsFunc(r.Fields, is) {
		return true
	}
	for _, fields := range r.Cases {
		if slices.ContainsFunc(fields, is) {
			return true
		}
	}
	return false
}

// Text evaluates a template to text.
func (s *Scope) Text(t contract.Template) (string, error) { return s.textBelow("", t) }

// textBelow is Text with a prefix in front.
func (s *Scope) textBelow(prefix string, t contract.Template) (string, error) {
	if prefix == "" && len(t.Parts) == 1 && t.Parts[0].Path == nil {
		return t.Parts[0].Lit, nil
	}
	at := len(s.memo.text)
	s.memo.text = append(s.memo.text, prefix...)
	err := s.write(t, at+len(prefix))
	out := s.memo.text[at:]
	s.memo.text = s.memo.text[:at]
	if err != nil {
		return "", err
	}
	return string(out), nil
}

// write appends an evaluated template to memo.text; start is the offset at which the template begins.
func (s *Scope) write(t contract.Template, start int) error {
	m := s.memo
	dropDot := false // an empty splice began the template, so drop the next "."
	for i := range t.Parts {
		part := &t.Parts[i]
		n := len(m.text)
		var err error
		switch {
		case part.Path == nil && dropDot:
			m.text, dropDot = append(m.text, strings.TrimPrefix(part.Lit, ".")...), false
		case part.Path == nil:
			m.text = append(m.text, part.Lit...)
		case !part.Splice:
			err = s.placeholder(part)
		case s.anyVariant:
			m.text = append(m.text, anyVariant...)
		default:
			err = s.splice(part)
		}
		if err != nil {
			return err
		}
		if !part.Splice || len(m.text) > n {
			continue
		}
		if dropDot = n == start; !dropDot {
			m.text = m.text[:n-1] // the "." before an empty splice
		}
	}
	return nil
}

func (s *Scope) placeholder(part *contract.Part) error {
	v, err := s.path(part.Path)
	if err != nil {
		return err
	}
	text, err := s.scalar(part, v)
	s.memo.text = append(s.memo.text, text...)
	return err
}

func (s *Scope) scalar(part *contract.Part, v *value) (string, error) {
	switch {
	case v == nil && s.unbound != "":
		return s.unbound, nil
	case v == nil:
		return "", s.absent(part.Path)
	case v.isList:
		return "", fmt.Errorf("placeholder {%s} is a list: iterate it with each", strings.Join(part.Path, "."))
	case v.record != nil && v.branch == "", v.record == nil && v.fields != nil:
		return "", fmt.Errorf("placeholder {%s} is a record: name one of its fields", strings.Join(part.Path, "."))
	}
	return v.asToken(), nil
}

// asToken turns the value into one token with its grammar's replacements, such as "_" for "." in an endpoint name. All apply at once.
func (v *value) asToken() string { return v.grammar.OneToken(v.text) }

// splice writes the variant tokens of a one-of value. They can use the value's fields and the enclosing scope.
func (s *Scope) splice(part *contract.Part) error {
	v, err := s.path(part.Path)
	if err == nil && v != nil && v.open != nil && v.open.branch != nil {
		v, err = v.open.branch()
	}
	if err != nil {
		return err
	}
	if v == nil || v.branch == "" {
		return fmt.Errorf("splice {%s...} is not a one-of record with a value", strings.Join(part.Path, "."))
	}
	variant := s.c.Variants[v.record.Name]
	if variant == nil {
		return fmt.Errorf("splice {%s...}: record %s has no variant", strings.Join(part.Path, "."), v.record.Name)
	}
	inner := s
	for name, field := range v.fields {
		inner = inner.with(name, field)
	}
	for i, t := range variant.Cases[v.branch] {
		if i > 0 {
			s.memo.text = append(s.memo.text, '.')
		}
		if err := inner.write(t, len(s.memo.text)); err != nil {
			return err
		}
	}
	return nil
}

// absentError reports a placeholder without a value. Its text tells the row's author to add a condition. missing is the problem to show a
// user who left the parameter out.
type absentError struct {
	name    string
	missing *problem.Problem // nil for sample input, or if the placeholder is not a parameter
}

func (e *absentError) Error() string {
	return fmt.Sprintf("placeholder {%s} has no value: give the parameter, or guard the row with when: {%s: present}", e.name, e.name)
}

func (s *Scope) absent(path []string) error {
	return &absentError{strings.Join(path, "."), s.missing(path)}
}

// missing returns a problem that names the first parameter or field on the path without a value. Its position is that of the enclosing list
// element.
func (s *Scope) missing(path []string) *problem.Problem {
	if !s.given || s.profile == nil {
		return nil
	}
	pos, at, params, values := problem.Pos{}, "", parameters(s.c, s.profile), s.params
	for i := len(s.frames) - 1; i >= 0; i-- {
		if v := s.frames[i].v; s.frames[i].name == path[0] {
			at, params, values = fieldsOf(v, v.path)
			pos, path = v.pos, path[1:]
			break
		}
	}
	for _, name := range path {
		i := slices.IndexFunc(params, func(p *contract.Param) bool { return p.Name == name })
		if i < 0 {
			break
		}
		at = strings.TrimPrefix(at+"."+name, ".")
		v := values[name]
		if v == nil {
			return &problem.Problem{Kind: problem.Needed, About: at, Pos: pos, What: "parameter " + at + " is missing; it must be " + describe(params[i].Type)}
		}
		at, params, values = fieldsOf(v, at)
	}
	return nil
}

// fieldsOf returns a record's path in the parameter file, and the declarations and values of its fields.
func fieldsOf(v *value, path string) (string, []*contract.Param, map[string]*value) {
	if v.branch != "" {
		path += "." + v.branch
	}
	return path, v.declaredFields(), v.fields
}
