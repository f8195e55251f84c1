package compile

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Holds reports whether all conditions are met. An absent value meets only the condition "absent".
func (s *Scope) Holds(conds []contract.Cond) (bool, error) {
	for i := range conds {
		v, err := s.path(conds[i].Path)
		if err != nil {
			return false, err
		}
		ok, err := meets(&conds[i], v)
		if err != nil || !ok {
			return false, err
		}
	}
	return true, nil
}

func meets(c *contract.Cond, v *value) (bool, error) {
	switch c.Kind {
	case contract.CondPresent:
		return v.present(), nil
	case contract.CondAbsent:
		return !v.present(), nil
	}
	if v == nil {
		return false, nil
	}
	switch c.Kind {
	case contract.CondEqual, contract.CondIn:
		return slices.Contains(c.Values, v.text), nil
	case contract.CondHas:
		return slices.ContainsFunc(v.list, func(e *value) bool { return e.text == c.Values[0] }), nil
	case contract.CondAny:
		for _, e := range v.list {
			ok, err := allFields(c.Sub, e)
			if err != nil || ok {
				return ok, err
			}
		}
		return false, nil
	}
	return false, fmt.Errorf("condition %q is not known", c.Kind)
}

func allFields(conds []contract.Cond, e *value) (bool, error) {
	for i := range conds {
		if ok, err := meets(&conds[i], e.at(conds[i].Path)); err != nil || !ok {
			return false, err
		}
	}
	return true, nil
}

// Each calls do for every combination of values of the "each" items that meets the conditions. The last item varies fastest. It marks those
// values as used.
func (s *Scope) Each(items []contract.Each, when []contract.Cond, do func(*Scope) error) error {
	return s.clone().bindings(items, func(s *Scope) error {
		if ok, err := s.use(when); !ok {
			return err
		}
		return do(s.clone()) // do may keep the scope
	})
}

// use reports whether the current binding meets the conditions, and if so marks its values as used.
func (s *Scope) use(when []contract.Cond) (bool, error) {
	ok, err := s.Holds(when)
	if ok {
		for i := range s.frames {
			s.frames[i].v.used = true
		}
	}
	return ok, err
}

// bindings calls do for every combination of values of the "each" items, without checking conditions. It pushes and pops frames on s
// instead of copying s, so s must be a clone, and do must not keep it.
func (s *Scope) bindings(items []contract.Each, do func(*Scope) error) error {
	if len(items) == 0 {
		return do(s)
	}
	elements, err := s.elements(items[0])
	if err != nil {
		return err
	}
	depth := len(s.frames)
	for _, v := range elements {
		v.iterated = true
		s.frames = append(s.frames, frame{items[0].As, v})
		err := s.bindings(items[1:], do)
		if s.frames = s.frames[:depth]; err != nil {
			return err
		}
	}
	return nil
}

// elements returns what an "each" item iterates over, in order.
func (s *Scope) elements(e contract.Each) ([]*value, error) {
	if e.Path != nil {
		v, err := s.path(e.Path)
		if err != nil || v == nil {
			return nil, err
		}
		if !v.isList {
			return nil, fmt.Errorf("each %v is not a list", e.Path)
		}
		return v.list, nil
	}
	out := make([]*value, len(e.Literals))
	for i, l := range e.Literals {
		if l.Resource != "" {
			v, err := s.resource(s.c.Resources[l.Resource])
			if err != nil {
				return nil, err
			}
			out[i] = v
			continue
		}
		text, err := s.Text(l.Text)
		if err != nil {
			return nil, err
		}
		out[i] = textValue(text)
	}
	return out, nil
}
