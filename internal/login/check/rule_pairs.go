package check

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

// compare reports if the earlier rule shadows rule, or if the two have different issuers and can produce the same principal name.
func (c *checker) compare(earlier, rule *login.Rule) {
	if earlier.Issuer != rule.Issuer {
		if !earlier.Refuses && !rule.Refuses {
			c.sharedPrincipal(earlier, rule)
		}
		return
	}
	if rule.Refuses && !earlier.Refuses {
		c.report.add(rule, audit.Warning, "late_refusal", "it has no effect on identities that rule "+earlier.ID+" admits",
			"move it above "+earlier.ID)
	}
	for _, need := range earlier.When {
		if !slices.ContainsFunc(rule.When, func(have login.Condition) bool { return implies(have, need) }) {
			return
		}
	}
	c.report.add(rule, audit.Error, "shadowed", "it is never reached: rule "+earlier.ID+" matches all of its identities first",
		"move it above "+earlier.ID+", or delete it")
}

func implies(have, need login.Condition) bool {
	switch need.Kind {
	case contract.CondPresent:
		return have.Kind != contract.CondAbsent && within(have.Claim, need.Claim)
	case contract.CondAbsent:
		return have.Kind == contract.CondAbsent && within(need.Claim, have.Claim)
	}
	return have.Kind == need.Kind && slices.Equal(have.Claim, need.Claim) &&
		!slices.ContainsFunc(have.Values, func(v any) bool { return !slices.Contains(need.Values, v) })
}

func within(inner, outer login.Path) bool {
	return len(inner) >= len(outer) && slices.Equal(inner[:len(outer)], outer)
}

// sharedPrincipal reports two rules that can produce the same principal. This is an error if a claim decides the name. It is a warning for
// constants, or for equal values in two profiles, which may be intended.
func (c *checker) sharedPrincipal(a, b *login.Rule) {
	kindA, names := naming(a)
	kindB, others := naming(b)
	if !slices.Equal(names, others) || kindA != kindB && (len(names) == 0 || a.Account != b.Account) {
		return
	}
	severity, what := audit.Warning, "principal"
	for _, name := range names {
		theirs := c.forms(b, name)
		if !slices.ContainsFunc(c.forms(a, name), func(f form) bool { return slices.ContainsFunc(theirs, f.overlaps) }) {
			return
		}
		_, claimA := a.Params[name].(login.Template)
		_, claimB := b.Params[name].(login.Template)
		if (claimA || claimB) && kindA == kindB {
			severity = audit.Error
		}
	}
	if kindA != kindB {
		what = strings.Join(names, " and ")
	}
	message := fmt.Sprintf("issuers %s (rule %s) and %s can claim the same %s", a.Issuer, a.ID, b.Issuer, what)
	c.report.add(b, severity, "shared_principal", message, `give each issuer's values their own prefix, as in "`+b.Issuer+`_{sub|token}"`)
}

// naming returns the parameters that make up a rule's principal names. Two rules can produce the same name only if the returned kind is
// equal.
func naming(rule *login.Rule) (kind string, params []string) {
	p := rule.Profile
	t, ok := login.Principal(p)
	if !ok {
		return p.Name, p.Tags
	}
	for _, path := range t.Paths() {
		optional := func(param *contract.Param) bool {
			return param.Name == path[0] && param.Optional && param.Default == nil
		}
		if rule.Params[path[0]] == nil && slices.ContainsFunc(p.Params, optional) {
			return p.Name, nil // the rule gives no principal
		}
		params = append(params, path[0])
	}
	return t.Source, params
}

// form is a set of strings: all that have the prefix and the suffix, or a single one if exact is set.
type form struct {
	prefix, suffix string
	exact          bool
}

func (f form) overlaps(g form) bool {
	return (f.prefix == g.prefix || !g.exact && strings.HasPrefix(f.prefix, g.prefix) || !f.exact && strings.HasPrefix(g.prefix, f.prefix)) &&
		(strings.HasSuffix(f.suffix, g.suffix) || strings.HasSuffix(g.suffix, f.suffix))
}

// forms returns a superset of the values that a rule can give to a parameter.
func (c *checker) forms(rule *login.Rule, param string) (out []form) {
	if text, ok := rule.Params[param].(string); ok {
		return []form{{text, text, true}}
	}
	t, ok := rule.Params[param].(login.Template)
	if !ok {
		return []form{{}}
	}
	known := bearersByRule(c.Rules)[rule]
	static := rule.Kind == identity.Bearers
	for _, cond := range rule.When {
		if !static && cond.Kind == contract.CondIn && len(t.Claims) == 1 && cond.Claim.String() == t.Claims[0].String() {
			for _, v := range cond.Values {
				known = append(known, token{claims: cond.Claim.Put(nil, v)})
			}
		}
	}
	if !static && known == nil {
		return []form{{prefix: t.Texts[0], suffix: t.Texts[len(t.Claims)]}}
	}
	for _, k := range known {
		if text, ok := render(t, k.claims); ok {
			out = append(out, form{text, text, true})
		}
	}
	return out
}
