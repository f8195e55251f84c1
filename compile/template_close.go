package compile

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// close is [Close] for templates. Each closing deny must be safe for every value that the users' tags can have.
func (t *templater) close(grants []Grant) ([]Grant, error) {
	if fixedUnderCeiling(t.profile) {
		return closeFor(t.profile, grants)
	}
	out, err := addClosing(grants, t.soundClosing)
	for _, deny := range out[len(grants):] {
		t.requireAll(string(deny.Entry.Pattern), deny.Row) // the server refuses a user that lacks a tag of a deny
	}
	return out, err
}

// soundClosing is like the function soundClosing, for every value that the tags may have.
func (t *templater) soundClosing(grants []Grant, i int, d subject.Pattern) *problem.Problem {
	g, denied := &grants[i], t.tokens(d)
	for j := range grants {
		e := &grants[j]
		if j != i && e.Dir == Sub && !e.Deny && e.Entry != g.Entry && mayOverlap(t.tokens(subject.Widen(e.Entry.Pattern)), denied) {
			return closingProblem(g, e, "may also take from the subscription "+quote(e.Entry.String()))
		}
		for _, f := range e.Stored {
			if mayOverlap(t.tokens(f), denied) {
				return closingProblem(g, e, "may withhold a stored message "+quote(string(f))+" read")
			}
		}
	}
	return nil
}

// openToken is a pattern token that may contain tag values.
type openToken struct {
	pre, suf string // fixed prefix and suffix
	any      bool   // any text may come between pre and suf
	many     bool   // may expand to several tokens, including wildcards
	rest     bool
}

func (t *templater) tokens(p subject.Pattern) []openToken {
	var out []openToken
	for _, text := range p.Tokens() {
		tok := openToken{pre: text}
		switch ops := operations(text); {
		case text == ">":
			tok = openToken{rest: true}
		case text == "*":
			tok = openToken{any: true}
		case len(ops) > 0:
			many := slices.ContainsFunc(ops, func(op string) bool { tag := t.tagOf(op); return tag != nil && tag.dotted })
			tok = openToken{pre: text[:strings.Index(text, "{{")], suf: text[strings.LastIndex(text, "}}")+2:], any: true, many: many}
		}
		out = append(out, tok)
	}
	return out
}

// mayOverlap reports whether two patterns overlap for some tag values. It treats two uses of one tag as independent, which errs on the safe side.
func mayOverlap(a, b []openToken) bool {
	switch {
	case len(a) == 0 || len(b) == 0:
		return len(a) == len(b)
	case a[0].rest || b[0].rest:
		return true
	case a[0].many || b[0].many:
		return mayOverlap(a[1:], b[1:]) || a[0].many && mayOverlap(a, b[1:]) || b[0].many && mayOverlap(a[1:], b)
	}
	return tokensMayOverlap(a[0], b[0]) && mayOverlap(a[1:], b[1:])
}

func tokensMayOverlap(a, b openToken) bool {
	switch {
	case !a.any && !b.any:
		return a.pre == b.pre
	case !a.any:
		return tokensMayOverlap(b, a)
	case !b.any:
		return len(b.pre) >= len(a.pre)+len(a.suf) && strings.HasPrefix(b.pre, a.pre) && strings.HasSuffix(b.pre, a.suf)
	}
	return (strings.HasPrefix(a.pre, b.pre) || strings.HasPrefix(b.pre, a.pre)) &&
		(strings.HasSuffix(a.suf, b.suf) || strings.HasSuffix(b.suf, a.suf))
}
