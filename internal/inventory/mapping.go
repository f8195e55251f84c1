package inventory

import (
	"regexp"
	"strings"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/contract"
	"github.com/cotalctl/cotalctl/internal/subject"
)

// Mapping is one destination of a subject mapping.
type Mapping struct {
	At   contract.Pos // in a configuration
	From subject.Pattern
	To   string // with $1 and {{functions}} as written
}

var wildcardRef = regexp.MustCompile(`^(?:\$\d+|\{\{\s*[wW]ildcard\s*\(\s*\d+\s*\)\s*\}\})$`)

// Lands returns a pattern that covers every destination.
func (m Mapping) Lands() subject.Pattern {
	tokens := strings.Split(m.To, ".")
	for i, token := range tokens {
		if wildcardRef.MatchString(token) {
			tokens[i] = "*"
		} else if strings.Contains(token, "{{") { // split and slice give several tokens
			return Pattern(strings.Join(append(tokens[:i], ">"), "."))
		}
	}
	return Pattern(strings.Join(tokens, "."))
}

// Apply maps one literal subject as the server does.
func (m Mapping) Apply(literal string) (string, bool) {
	transform, err := server.NewSubjectTransform(string(m.From), m.To)
	if err != nil || m.To == "" || strings.Contains(strings.ToLower(m.To), "random") {
		return "", false
	}
	mapped, err := transform.Match(literal)
	return mapped, err == nil
}
