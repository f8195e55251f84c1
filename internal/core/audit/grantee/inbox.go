package grantee

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// Inbox returns the inbox that the grantee's profile declares, such as _INBOX_web.alice.>, or "" if it declares none. A parameter that the
// grantee does not state is taken from the first subscribe entry with a literal at that position.
func (h *Grantee) Inbox() subject.Pattern {
	if h.Profile == nil || h.Profile.Inbox.IsZero() || h.Profile.Builtin {
		return ""
	}
	own := Outline(h.Profile.Inbox, h.Identity) + ".>"
	for _, e := range h.Sub.Allow {
		if both, ok := subject.Intersect(own, e.Pattern); ok && both == e.Pattern && both.NumTokens() == own.NumTokens() &&
			!strings.Contains(string(both), "*") && strings.HasSuffix(string(both), ">") {
			return both
		}
	}
	return own
}

// inboxToken returns the value of a parameter in the grantee's declared inbox, or "".
func (h *Grantee) inboxToken(param string) string {
	at, tokens := slices.Index(strings.Split(h.Profile.Inbox.Source, "."), "{"+param+"}"), h.Inbox().Tokens()
	if at < 0 || at >= len(tokens) || tokens[at] == "*" {
		return ""
	}
	return tokens[at]
}

// Outline turns a template into a pattern by filling in values. A token whose placeholder has no literal value becomes "*".
func Outline(t contract.Template, values map[string]string) subject.Pattern {
	var text strings.Builder
	for _, part := range t.Parts {
		switch value := values[strings.Join(part.Path, ".")]; {
		case part.Path == nil:
			text.WriteString(part.Lit)
		case slices.ContainsFunc(strings.Split(value, "."), func(token string) bool { return !subject.IsToken(token) }):
			text.WriteString("*")
		default:
			text.WriteString(value)
		}
	}
	tokens := strings.Split(text.String(), ".")
	for i, token := range tokens {
		if strings.Contains(token, "*") {
			tokens[i] = "*"
		}
	}
	return subject.Pattern(strings.Join(tokens, "."))
}
