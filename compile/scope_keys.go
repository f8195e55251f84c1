package compile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// openKey returns the wildcards for a placeholder in a kind's key that the row leaves unbound. A name derived from several tokens gets as
// many: "{owner}.{actor}.{uid}" becomes "*.*.*". A nil value means one token.
func (s *Scope) openKey(name string) (*value, error) {
	shape := ""
	for _, p := range sorted.Values(s.c.Profiles) {
		for i := range p.Derive {
			if p.Derive[i].Name != name {
				continue
			}
			own := s.openShape(p, i)
			joined, ok := joinShapes(shape, own, s.unbound)
			if !ok {
				return nil, fmt.Errorf("placeholder {%s} has more than one form: profiles derive it as %s and as %s", name, shape, own)
			}
			shape = joined
		}
	}
	if shape == "" {
		return nil, nil
	}
	return textValue(shape), nil
}

// joinShapes merges two dotted texts token by token. Where they differ it writes the argument open. It fails if their lengths differ.
func joinShapes(a, b, open string) (string, bool) {
	if a == "" {
		return b, true
	}
	x, y := strings.Split(a, "."), strings.Split(b, ".")
	if len(x) != len(y) {
		return "", false
	}
	for i := range x {
		if x[i] != y[i] {
			x[i] = open
		}
	}
	return strings.Join(x, "."), true
}

// openShape returns the text of p.Derive[at] with every placeholder unbound. Earlier derived names are expanded.
func (s *Scope) openShape(p *contract.Profile, at int) string {
	var b strings.Builder
	for _, part := range p.Derive[at].Text.Parts {
		if part.Path == nil {
			b.WriteString(part.Lit)
			continue
		}
		earlier := slices.IndexFunc(p.Derive[:at], func(d contract.Derive) bool { return d.Name == part.Path[0] })
		if earlier >= 0 {
			b.WriteString(s.openShape(p, earlier))
			continue
		}
		b.WriteString(s.unbound)
	}
	tokens := strings.Split(b.String(), ".")
	for i, token := range tokens {
		if strings.Contains(token, s.unbound) {
			tokens[i] = s.unbound // "*-*" is a literal token to the broker
		}
	}
	return strings.Join(tokens, ".")
}
