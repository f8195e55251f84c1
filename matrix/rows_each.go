package matrix

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/lazy"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

const eachForm = `"path.to.list as name" or "[A, 'text {x}'] as name"`

// eaches reads the "each" items of a row, which are nested loops. The name that an item defines can be used by the later items.
func (r *rowReader) eaches() {
	taken := map[string]bool{}
	for _, item := range r.m.Get("each").Items() {
		text := item.Text()
		if text == "" {
			continue
		}
		over, as, err := splitEach(text)
		switch _, symbol := r.l.c.Symbols[as]; {
		case err != "":
			item.Reject(fmt.Sprintf("%s in %q; write %s", err, text, eachForm), "")
			continue
		case taken[as] || symbol || as == spaceName:
			item.Reject(fmt.Sprintf("name %q is already taken", as), "")
			continue
		}
		taken[as] = true
		if e, ok := r.each(item, over, as); ok {
			r.row.Each = append(r.row.Each, e)
			continue
		}
		for i, env := range r.envs {
			r.envs[i] = env.with(as, binding{}) // mark the name as broken, so that its uses are not reported too
		}
	}
}

func splitEach(text string) (over, as, wrong string) {
	i := strings.LastIndex(text, " as ")
	if i < 0 {
		return "", "", "the item's name is missing"
	}
	over, as = strings.TrimSpace(text[:i]), strings.TrimSpace(text[i+len(" as "):])
	if !contract.IsName(as) {
		return "", "", fmt.Sprintf("name %q is not valid", as)
	}
	return over, as, ""
}

func (r *rowReader) each(n source.Node, over, as string) (contract.Each, bool) {
	e := contract.Each{As: as}
	if strings.HasPrefix(over, "[") {
		return e, r.literals(n, over, &e)
	}
	e.Path = strings.Split(over, ".")
	if slices.ContainsFunc(e.Path, func(s string) bool { return !contract.IsName(s) }) {
		n.Reject(fmt.Sprintf("an item of each must be %s, not %q", eachForm, over), "")
		return e, false
	}
	report(n, "", r.envs, func(env *env) []templateFault {
		if _, p := env.element(e.Path); p.found() {
			return []templateFault{p}
		}
		return nil
	})
	for i, env := range r.envs {
		b, _ := env.element(e.Path)
		r.envs[i] = env.with(as, b)
	}
	return e, true
}

// element returns the binding of one element of the list at path.
func (e *env) element(path []string) (binding, templateFault) {
	b, p := e.resolve(path)
	switch {
	case p.found():
		return binding{}, p
	case b.broken():
		return b, none
	case b.typ == nil || b.typ.Kind != contract.TypeList:
		return binding{}, templateFault{what: fmt.Sprintf("each: %s is not a list", strings.Join(path, "."))}
	}
	return binding{typ: b.typ.Elem}, none
}

var literal = lazy.Regexp(`^\s*(?:'([^']*)'|"([^"]*)"|([^\s,'"\[\]{}]+))\s*(,|$)`)

// literals reads "[A, B, 'text {x}']". A bare word is a resource if one has that id, and text otherwise. Quoted text is a template.
func (r *rowReader) literals(n source.Node, over string, e *contract.Each) bool {
	rest, ok := strings.CutSuffix(over[1:], "]")
	if !ok || strings.TrimSpace(rest) == "" {
		n.Reject(fmt.Sprintf("an item of each must be %s, not %q", eachForm, over), "")
		return false
	}
	var resources []string
	var texts []contract.Template
	for rest != "" {
		m := literal().FindStringSubmatch(rest)
		if m == nil {
			n.Reject(fmt.Sprintf("an item of each must be %s, not %q", eachForm, over), "")
			return false
		}
		rest = rest[len(m[0]):]
		if m[4] == "," && strings.TrimSpace(rest) == "" {
			n.Reject(fmt.Sprintf("the list %q of each ends in a comma; write %s", over, eachForm), "")
			return false
		}
		if _, resource := r.l.c.Resources[m[3]]; resource {
			e.Literals = append(e.Literals, contract.Literal{Resource: m[3]})
			resources = append(resources, m[3])
			continue
		}
		t, ok := r.literalText(n, m[1]+m[2]+m[3])
		if !ok {
			return false
		}
		e.Literals = append(e.Literals, contract.Literal{Text: t})
		texts = append(texts, t)
	}
	for i, env := range r.envs {
		b := binding{resources: resources}
		for _, t := range texts {
			b.text = append(b.text, env.samples(t)...)
		}
		r.envs[i] = env.with(e.As, b)
	}
	return true
}

func (r *rowReader) literalText(n source.Node, text string) (contract.Template, bool) {
	if text == "" {
		n.Reject("a list of each cannot contain an empty text", "")
		return contract.Template{}, false
	}
	t, err := contract.ParseTemplate(text)
	if err != nil {
		n.Reject(err.Error(), "")
		return t, false
	}
	return t, r.l.checkText(n, t, r.envs...)
}
