package invariants

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/audit/deputy"
	"github.com/cotalctl/cotalctl/internal/core/audit/grantee"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var identityToken = &Kind{
	Fix: "pin the token to the user's own parameter",
	title: func(inv *contract.Invariant) string {
		var params []string
		for _, at := range slices.Sorted(maps.Keys(inv.Tokens)) {
			params = slice.AppendNew(params, inv.Tokens[at])
		}
		return "a publisher on " + familiesText(inv) + " must use its own " + strings.Join(params, ", ") + " there"
	},
	entry: func(j *run, r *Rule, g subject.Grant, f *Family) (string, string) {
		if witness, ok := j.Reaches(g, f.Pattern, ownIn(f.Pattern, r.Tokens, j.self())...); ok {
			return witness, foreign(g.Dir.Verb(), witness, r.Tokens, j.self())
		}
		return "", ""
	},
}

// ownIn returns the subjects of a family that have the grantee's own parameters at the given token positions. It returns nil if a parameter
// is unknown or is not a single token.
func ownIn(family subject.Pattern, tokens map[int]string, identity map[string]string) []subject.Pattern {
	text := family.Tokens()
	open := text[len(text)-1] == ">"
	if open {
		text = text[:len(text)-1]
	}
	for at, param := range tokens {
		value := identity[param]
		if !subject.IsToken(value) || !open && at >= len(text) {
			return nil
		}
		for len(text) <= at {
			text = append(text, "*")
		}
		if text[at] != "*" && text[at] != value {
			return nil
		}
		text[at] = value
	}
	exact := subject.Pattern(strings.Join(text, "."))
	if !open {
		return []subject.Pattern{exact}
	}
	return []subject.Pattern{exact, exact + ".>"}
}

// foreign returns the message for an example subject that belongs to another user. It names the first token that is not the grantee's.
func foreign(verb, witness string, tokens map[int]string, identity map[string]string) string {
	text := strings.Split(witness, ".")
	for _, at := range slices.Sorted(maps.Keys(tokens)) {
		param := tokens[at]
		switch value, known := identity[param]; {
		case at >= len(text):
			return fmt.Sprintf("may %s in the family without the token %d, its %s", verb, at, param)
		case !known || value == "":
			return fmt.Sprintf("may %s %s %q in token %d, and has no %s of its own", verb, param, text[at], at, param)
		case !subject.IsToken(value):
			return fmt.Sprintf("may %s %s %q in token %d; its own %s is not a single token", verb, param, text[at], at, param)
		case text[at] != value:
			return fmt.Sprintf("may %s as %s %q in token %d, but its own is %q", verb, param, text[at], at, value)
		}
	}
	return "may " + verb + " a foreign identity"
}

func (j *run) self() map[string]string {
	if j.identity == nil {
		j.identity = j.rules.Identity(j.Grantee)
	}
	return j.identity
}

// Identity returns the parameters of a grantee. A parameter that the credential does not state is inferred from its entries, if they all
// have the same literal at that position.
func (rules *Rules) Identity(h *grantee.Grantee) map[string]string {
	if h.Source == grantee.Sample {
		return h.Identity
	}
	carried := map[string][]string{}
	var near []*Family
	for g := range h.Allows(subject.Pub, subject.Sub) {
		near = rules.identities.near(near[:0], g)
		for _, f := range near {
			for at, param := range f.rule.Tokens {
				if _, stated := h.Identity[param]; stated {
					continue
				}
				if token := literalAt(at, g.Pattern, f.Pattern); token != "" && subject.Overlaps(g.Pattern, f.Pattern) {
					carried[param] = deputy.Union(carried[param], token)
				}
			}
		}
	}
	identity := map[string]string{}
	for param, values := range carried {
		if len(values) == 1 {
			identity[param] = values[0]
		}
	}
	maps.Copy(identity, h.Identity)
	return identity
}
