package login

import (
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/login/identity"
)

// Unbounded reports a rule that admits third parties without saying so: anybody can get a token from its issuer, and neither a condition nor
// a required row ties the token to an owner. It returns empty texts for any other rule.
func (r *Rules) Unbounded(rule *Rule) (message, hint string) {
	issuer := r.Issuers[slices.IndexFunc(r.Issuers, func(is identity.Issuer) bool { return is.Name == rule.Issuer })]
	owners := issuer.OwnerClaims()
	isOwner := func(p Path) bool { return slices.Contains(owners, p[0]) }
	hasOwner := func(t Template) bool { return slices.ContainsFunc(t.Claims, isOwner) }
	if owners == nil || rule.Refuses || rule.Anyone ||
		slices.ContainsFunc(rule.When, func(c Condition) bool { return len(c.Values) > 0 && isOwner(c.Claim) }) ||
		slices.ContainsFunc(rule.Must, func(m *Must) bool {
			return hasOwner(m.Key) || slices.ContainsFunc(m.Bound, func(b Binding) bool { return hasOwner(b.Value) })
		}) {
		return "", ""
	}
	return "anyone can get a token from " + issuer.URL + ", and the rule names no owner",
		"under when, give the value of one of " + strings.Join(owners, ", ") + "; or write anyone: true to admit third parties"
}
