package loader

import (
	"errors"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login"
)

// paramReader reads the parameters of one rule.
type paramReader struct {
	*loader
	rule *login.Rule
	at   map[string]problem.Pos
	open []string // paths of the values that claims fill
}

func (l *loader) params(r *login.Rule, m source.Map) {
	written, at := values(m.Get("params"))
	p := &paramReader{loader: l, rule: r, at: at}
	r.Params = p.fields(written, "")
	if pos, ok := at[compile.SpaceParam]; ok {
		l.report.Add(source.Error{Pos: pos, What: "a rule cannot set the space", Hint: "write space: NAME at the top of the file"})
	}
	if name := contract.KeyParam(r.Profile); name != "" && r.Params[name] != nil {
		l.report.Add(source.Error{Pos: at[name], What: "a rule cannot set " + name + ": it is the connection's own key", Hint: "leave it out"})
	}
	p.checkConstants(written)
	if id := login.InboxParam(r.Profile); id != nil && !id.IsUserKey {
		r.ClientID = r.Params[id.Name] == nil && slices.Contains(l.chosen, id.Name)
	}
	for _, item := range m.Get("wildcards").Items() {
		name := item.OneOf(sorted.Keys(r.Params)...)
		if name != "" && !login.TakesWildcards(r.Profile.TypeOf(name)) {
			item.Reject("parameter "+name+" does not allow wildcards", "remove it from wildcards")
		}
		r.Wildcards = append(r.Wildcards, name)
	}
}

func (p *paramReader) fields(written map[string]any, prefix string) map[string]any {
	out := make(map[string]any, len(written))
	for name, v := range written {
		out[name] = p.value(v, prefix+name)
	}
	return out
}

// value replaces each text that names a claim by its template.
func (p *paramReader) value(v any, path string) any {
	switch v := v.(type) {
	case map[string]any:
		if keys := sorted.Keys(v); len(keys) == 1 && v[keys[0]] == (problem.Null{}) {
			p.open = append(p.open, path)
			p.fail(path, "a map", "put the claim in quotes: "+strconv.Quote("{"+keys[0]+"}"))
		}
		return p.fields(v, path+".")
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			out[i] = p.value(item, path+"."+strconv.Itoa(i))
		}
		return out
	case string:
		if strings.ContainsAny(v, "{}") {
			return p.template(v, path)
		}
	}
	return v
}

func (p *paramReader) template(text, path string) login.Template {
	p.open = append(p.open, path)
	t, err := login.ParseTemplate(text)
	if err != nil {
		p.fail(path, strconv.Quote(text), err.Error())
	} else if of := p.rule.Profile.TypeOf(path); of != nil && !t.Whole() && (of.Kind == contract.TypeList || of.Kind == contract.TypeBool) {
		p.fail(path, strconv.Quote(text), "the parameter is a "+string(of.Kind)+": name one claim, with no text around it")
	}
	return t
}

func (p *paramReader) fail(path, got, hint string) {
	p.report.Add(source.Error{Pos: p.at[path], What: "parameter " + path + " cannot be " + got, Hint: hint})
}

// checkConstants runs the compiler to report unknown or missing parameters and invalid constants. Values from claims are checked at each
// login.
func (p *paramReader) checkConstants(written map[string]any) {
	in := compile.Input{Values: map[string]any{}, Pos: p.at}
	maps.Copy(in.Values, written)
	in.Values[compile.SpaceParam] = p.rules.Space
	_, err := compile.NewScope(p.rules.Contract, p.rules.Topology, p.rule.Profile, in)
	var problems problem.Problems
	if err != nil && !errors.As(err, &problems) {
		p.report.AddErr(err)
	}
	for _, fault := range problems {
		if fault.About == compile.SpaceParam || slices.Contains(p.open, fault.About) {
			continue
		}
		if fault.Pos == (problem.Pos{}) {
			fault.Pos = p.rule.Pos
		}
		if fault.Kind == problem.Missing || fault.Kind == problem.Needed {
			fault.Hint = "add it under params, as a constant or as \"{claim}\""
		}
		p.report.Add(*fault)
	}
}
