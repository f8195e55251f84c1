package resources

import (
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Longer names and filters match nothing. maxName is the server's limit (JSMaxNameLen), and maxFilter is the contract format's limit for
// a subject.
const (
	maxName   = 255
	maxFilter = 1024
)

// form is a template as expanded for one profile: literal text with the placeholders that remain.
type form []seg

// seg is literal text or a placeholder.
type seg struct {
	text  string
	path  string         // the placeholder's name in the contract, such as "r.endpoint"
	typ   *contract.Type // the placeholder's type; nil matches anything
	open  string         // text that replaces an absent value, or ""
	holds bool           // path is a parameter of the user, so it limits the subtrees that the user owns
}

func (g seg) place() bool { return g.path != "" }

// equal reports whether two forms match the same texts with the same values.
func (f form) equal(other form) bool {
	return slices.EqualFunc(f, other, func(a, b seg) bool {
		same := a.typ == b.typ || a.typ != nil && b.typ != nil && sameScalar(a.typ, b.typ)
		a.typ, b.typ = nil, nil
		return same && a == b
	})
}

func sameScalar(a, b *contract.Type) bool {
	return a.Kind == contract.TypeScalar && b.Kind == contract.TypeScalar && a.Grammar == b.Grammar
}

// match is one way in which a form matches a text: the value of each placeholder.
type match struct {
	c       *contract.Contract
	profile *contract.Profile
	bound   map[string]string // keyed by path; the values are decoded, so an endpoint keeps its dots
	holder  map[string]string // the values of the holder's own parameters
}

// read calls found for every way in which f matches text while keeping the values that r already has.
func (r match) read(f form, text string, found func(match)) {
	if len(f) == 0 {
		if text == "" {
			found(r)
		}
		return
	}
	g := f[0]
	switch {
	case !g.place():
		if rest, ok := strings.CutPrefix(text, g.text); ok {
			r.read(f[1:], rest, found)
		}
		return
	}
	for end := 1; end <= len(text); end++ {
		if len(f) == 1 && end < len(text) || len(f) > 1 && !f[1].place() && !strings.HasPrefix(text[end:], f[1].text) {
			continue
		}
		if next, ok := r.with(g, text[:end]); ok {
			next.read(f[1:], text[end:], found)
		}
	}
}

// with returns r extended by matching placeholder g to token, if that is valid.
func (r match) with(g seg, token string) (match, bool) {
	have, known := r.bound[g.path]
	switch {
	case g.open != "" && token == g.open:
		return r, true
	case known:
		return r, g.token(r.c, have) == token
	case g.typ == nil:
		return r, true
	}
	v, ok := g.value(r.c, token)
	if !ok || !compile.Fits(r.c, r.profile, g.typ, v, r.holder) {
		return r, false
	}
	next := r
	next.bound = maps.Clone(r.bound)
	next.bound[g.path] = v
	if g.holds {
		next.holder = maps.Clone(r.holder)
		next.holder[g.path] = v
	}
	return next, true
}

// value decodes a token by reversing the as-token transform, if the type has one.
func (g seg) value(c *contract.Contract, token string) (string, bool) {
	switch {
	case g.typ.Kind == contract.TypeMember:
		for _, k := range sorted.Values(c.Kinds) {
			if k.Token() == token {
				return k.Name, true
			}
		}
		return "", false
	case g.typ.Kind != contract.TypeScalar || len(g.typ.Grammar.AsToken) == 0:
		return token, true
	}
	back := &contract.Grammar{AsToken: map[string]string{}}
	for from, to := range g.typ.Grammar.AsToken {
		back.AsToken[to] = from
	}
	v := back.OneToken(token)
	return v, g.typ.Grammar.OneToken(v) == token
}

// token encodes a value as it appears in a name or subject.
func (g seg) token(c *contract.Contract, v string) string {
	switch {
	case g.typ == nil:
	case g.typ.Kind == contract.TypeMember && c.Kinds[v] != nil:
		return c.Kinds[v].Token()
	case g.typ.Kind == contract.TypeScalar:
		return g.typ.Grammar.OneToken(v)
	}
	return v
}

// write fills f with the bound values. An unbound placeholder is written as {name}, and makes closed false.
func (r match) write(f form) (text string, closed bool) {
	var b strings.Builder
	closed = true
	for _, g := range f {
		v, known := r.bound[g.path]
		switch {
		case !g.place():
			b.WriteString(g.text)
		case known && g.open == "":
			b.WriteString(g.token(r.c, v))
		default:
			closed = false
			b.WriteString("{" + g.path + "}")
		}
	}
	return b.String(), closed
}
