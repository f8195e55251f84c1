package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/contract"
)

// absentError reports a placeholder without a value. Its text tells the row's author how to guard the row; missing is the problem to show a
// user who left the parameter out.
type absentError struct {
	name    string
	missing *contract.Problem // nil for sample input, or if the placeholder is no parameter
}

func (e *absentError) Error() string {
	return fmt.Sprintf("placeholder {%s} has no value: give the parameter, or guard the row with when: {%s: present}", e.name, e.name)
}

func (s *Scope) absent(path []string) error {
	return &absentError{strings.Join(path, "."), s.missing(path)}
}

// missing returns a problem that names the first parameter or field on the path without a value. Its position is that of the enclosing list
// element.
func (s *Scope) missing(path []string) *contract.Problem {
	if !s.given || s.profile == nil {
		return nil
	}
	pos, at, params, values := contract.Pos{}, "", parameters(s.c, s.profile), s.params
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
			return &contract.Problem{Pos: pos, What: "parameter " + at + ": missing", Got: "nothing", Want: describe(params[i].Type)}
		}
		at, params, values = fieldsOf(v, at)
	}
	return nil
}

// fieldsOf returns the path of a record's fields as a file writes it, their declarations and their values.
func fieldsOf(v *value, path string) (string, []*contract.Param, map[string]*value) {
	if v.branch != "" {
		path += "." + v.branch
	}
	return path, v.declaredFields(), v.fields
}
