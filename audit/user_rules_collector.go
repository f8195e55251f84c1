package audit

import (
	"encoding/json"
	"io"
	"reflect"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// Collector is a [Ruler] that records its input, so that authors of rules can print it.
type Collector struct{ in *Input }

// Rules returns nil.
func (c *Collector) Rules() []PolicyRule { return nil }

// Judge records a batch and returns no findings.
func (c *Collector) Judge(in *Input) ([]RuleFinding, error) {
	in, err := in.withoutSecrets()
	if err != nil {
		return nil, err
	}
	if c.in == nil {
		all := *in
		all.Spaces, all.Principals = []*InputSpace{}, []InputPrincipal{}
		c.in = &all
	}
	for _, s := range in.Spaces {
		c.in.addSpace(s.Name, func() *InputSpace { return s })
	}
	for _, p := range in.Principals {
		p.ID = len(c.in.Principals)
		c.in.Principals = append(c.in.Principals, p)
	}
	return nil, nil
}

// WriteJSON writes all recorded batches as one document. It writes nothing if there were none.
func (c *Collector) WriteJSON(w io.Writer) error {
	if c.in == nil {
		return nil
	}
	return writeJSON(w, c.in)
}

// withoutSecrets returns a copy that is safe to print, since a name or subject may contain a seed or password. Rules get the original,
// because the example subject that a rule reports must match the real permission entry.
func (in *Input) withoutSecrets() (*Input, error) {
	data, err := json.Marshal(in)
	if err != nil {
		return nil, err
	}
	out := &Input{}
	if err := json.Unmarshal(data, out); err != nil {
		return nil, err
	}
	hide := problem.Redact
	for i := range out.Principals {
		shown := in.Principals[i].shown
		eachText(reflect.ValueOf(&out.Principals[i]), func(text string) string { return problem.Redact(shown(text)) })
		before := hide
		if len(in.Principals[i].Spaces) > 0 {
			hide = func(text string) string { return before(shown(text)) }
		}
	}
	eachText(reflect.ValueOf(&out.Spaces), hide)
	return out, nil
}

// eachText applies edit to every string inside v, except map keys.
func eachText(v reflect.Value, edit func(string) string) {
	switch v.Kind() {
	case reflect.Pointer, reflect.Interface:
		if !v.IsNil() && (v.Kind() == reflect.Pointer || v.Elem().Kind() != reflect.String) {
			eachText(v.Elem(), edit)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() {
				eachText(v.Field(i), edit)
			}
		}
	case reflect.Slice:
		for i := range v.Len() {
			eachText(v.Index(i), edit)
		}
	case reflect.Map:
		for _, key := range v.MapKeys() {
			if e := v.MapIndex(key); e.Kind() == reflect.String {
				v.SetMapIndex(key, reflect.ValueOf(edit(e.String())))
			}
		}
	case reflect.String:
		if v.CanSet() {
			v.SetString(edit(v.String()))
		}
	}
}
