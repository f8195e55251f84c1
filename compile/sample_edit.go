package compile

import (
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// edit changes a copy of a sample's values to meet conditions. It does what it can, and its caller tries whether that was enough.
type edit struct {
	sampler
	profile *contract.Profile
	values  map[string]any
	pick    int // which element of a list to change
	choices int // the length of the longest list that was entered
	pinned  []string
	chosen  []*contract.Type // the lists of which an element has been chosen
	entered []fieldSet       // outermost first
}

// fieldSet holds the parameters of a profile, or the fields of a record.
type fieldSet struct {
	params []*contract.Param
	values map[string]any
}

// slot is the place of one value. A nil slot is one that cannot be changed.
type slot struct {
	typ   *contract.Type
	value any
	store func(any) // nil removes the value
}

func (p *slot) set(v any) {
	p.value = v
	p.store(v)
}

func (s sampler) edit(p *contract.Profile, values map[string]any, pick int) *edit {
	return &edit{sampler: s, profile: p, values: contract.EditParams(values, func(_ string, v any) any { return v }), pick: pick}
}

// meet gives each loop an element for which the conditions hold.
func (e *edit) meet(loops []contract.Each, when []contract.Cond) {
	items := map[string]*slot{}
	find := func(path []string, absent bool) *slot {
		root, isItem := items[path[0]]
		if !isItem {
			root = e.field(fieldSet{e.profile.Params, e.values}, path[0])
			e.pinned = append(e.pinned, path[0])
		}
		return e.below(root, path[1:], absent)
	}
	for _, loop := range loops {
		var item *slot
		if loop.Path != nil {
			item = e.element(find(loop.Path, false))
		}
		items[loop.As] = item
	}
	for _, lengthens := range []bool{false, true} { // a longer list is another slice, which the items above are not in
		for _, c := range when {
			if lengthens == (c.Kind == contract.CondHas || c.Kind == contract.CondAny) {
				e.apply(c, find(c.Path, c.Kind == contract.CondAbsent))
			}
		}
	}
	for _, set := range slices.Backward(e.entered) {
		set.cover()
		meetNeeds(set.params, set.values)
	}
}

// cover adds the elements of each list to the list that it must be within. If that one is empty, it empties the first.
func (f fieldSet) cover() {
	for _, p := range f.params {
		for _, element := range listOf(f.values[p.Name]) {
			outer, given := f.values[p.Within]
			if given && len(listOf(outer)) == 0 || !coverBy(p.Within, f.values, element) {
				f.values[p.Name] = []any{}
			} else if given && !slices.Contains(listOf(outer), element) {
				f.values[p.Within] = append(listOf(outer), element)
			}
		}
	}
}

func (e *edit) field(in fieldSet, name string) *slot {
	param := slice.Find(in.params, func(p *contract.Param) bool { return p.Name == name })
	if param == nil {
		return nil
	}
	e.entered = append(e.entered, in)
	return &slot{typ: param.Type, value: in.values[name], store: func(v any) {
		in.values[name] = v
		if v == nil {
			delete(in.values, name)
		}
	}}
}

// fill gives a sample value to a slot that has none.
func (e *edit) fill(p *slot) {
	if p.value == nil || p.typ.Kind == contract.TypeList && len(listOf(p.value)) == 0 {
		p.set(e.value(p.typ, 0, true))
	}
}

// below follows the names of fields. A one-of record changes to a case that has the field, unless that is to be absent.
func (e *edit) below(p *slot, path []string, absent bool) *slot {
	if len(path) == 0 {
		return p
	}
	if p == nil || p.typ.Kind != contract.TypeRecord || absent && p.value == nil {
		return nil
	}
	e.fill(p)
	record := p.typ.Record
	if record.Cases == nil {
		return e.below(e.field(fieldSet{record.Fields, p.value.(map[string]any)}, path[0]), path[1:], absent)
	}
	for _, name := range append([]string{choiceName(p.value)}, sorted.Keys(record.Cases)...) {
		has := slices.ContainsFunc(record.Cases[name], func(f *contract.Param) bool { return f.Name == path[0] })
		if absent && !has {
			return nil
		}
		if has {
			e.apply(equalTo(nil, name), p)
			fields := p.value.(map[string]any)[name].(map[string]any)
			return e.below(e.field(fieldSet{record.Cases[name], fields}, path[0]), path[1:], absent)
		}
	}
	return nil
}

// element returns the place of an element of a list. If another condition has chosen one, it takes a second.
func (e *edit) element(p *slot) *slot {
	if p == nil {
		return nil
	}
	e.fill(p)
	list := listOf(p.value)
	if len(list) == 0 {
		return nil
	}
	e.choices = max(e.choices, len(list))
	at := e.pick % len(list)
	if slices.Contains(e.chosen, p.typ) && len(list) > 1 {
		at = (at + 1) % len(list)
	} else if slices.Contains(e.chosen, p.typ) && p.typ.Unique == "" && p.typ.Elem.Kind == contract.TypeRecord {
		at = len(list)
		list = append(list, e.value(p.typ.Elem, 0, true))
		p.set(list)
	}
	e.chosen = append(e.chosen, p.typ)
	return &slot{typ: p.typ.Elem, value: list[at], store: func(v any) {
		if v != nil {
			list[at] = v
		}
	}}
}

func (e *edit) apply(c contract.Cond, p *slot) {
	if p == nil {
		return
	}
	switch c.Kind {
	case contract.CondPresent:
		e.fill(p)
	case contract.CondAbsent:
		p.set(nil)
		if p.typ.Kind == contract.TypeList {
			p.set([]any{})
		}
	case contract.CondEqual, contract.CondIn:
		if choiceName(p.value) != c.Values[0] {
			p.set(e.named(p.typ, c.Values[0]))
		}
	case contract.CondHas:
		if !slices.ContainsFunc(listOf(p.value), func(v any) bool { return choiceName(v) == c.Values[0] }) {
			p.set(append(listOf(p.value), e.named(p.typ.Elem, c.Values[0])))
		}
	case contract.CondAny:
		element := e.element(p)
		for _, sub := range c.Sub {
			e.apply(sub, e.below(element, sub.Path, sub.Kind == contract.CondAbsent))
		}
	}
}

// named returns the value of a type that a condition names by a text.
func (e *edit) named(t *contract.Type, text string) any {
	switch t.Kind {
	case contract.TypeBool:
		return text == "true"
	case contract.TypeRecord:
		return map[string]any{text: e.fields(t.Record.Cases[text], 0)}
	}
	return text
}
