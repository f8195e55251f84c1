package invariants

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var pinnedToken = &Kind{
	Fix: "pin the token to a literal",
	title: func(inv *contract.Invariant) string {
		return fmt.Sprintf("token %d is a literal in what is published on %s", inv.Token, familiesText(inv))
	},
	entry: func(j *run, r *Rule, g subject.Grant, f *Family) (string, string) {
		for _, at := range r.Pinned {
			if literalAt(at, g.Pattern, f.Pattern) == "" {
				return j.ifReached(g, f, fmt.Sprintf("%s with a wildcard as token %d, which must be a literal", does([]subject.Dir{g.Dir}, 1), at))
			}
		}
		return "", ""
	},
}

// literalAt returns the token at an index from the first pattern that has a literal there, or "".
func literalAt(at int, patterns ...subject.Pattern) string {
	for _, p := range patterns {
		if tokens := p.Tokens(); at < len(tokens) && subject.IsToken(tokens[at]) {
			return tokens[at]
		}
	}
	return ""
}
