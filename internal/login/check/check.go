// Package check audits the rules of a logins file by trying them with generated token claims. It contacts no issuer and no server.
package check

import (
	"errors"
	"fmt"
	"slices"
	"sort"
	"strings"
	"unicode"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

type checker struct {
	*login.Rules
	judge  *audit.Judge
	report Report
}

// Run checks each rule, and the rules against each other.
func Run(rules *login.Rules) (*Report, error) {
	judge, err := rules.NewJudge()
	if err != nil {
		return nil, err
	}
	c := &checker{rules, judge, Report{Schema: Schema, Findings: []Finding{}}}
	for i, rule := range rules.List {
		if !rule.Refuses {
			if err := c.tryTokens(rule); err != nil {
				return nil, err
			}
			c.settings(rule)
		}
		c.conditions(rule)
		for _, earlier := range rules.List[:i] {
			c.compare(earlier, rule)
		}
	}
	return &c.report, c.readerAccess()
}

func (c *checker) tryTokens(rule *login.Rule) error {
	result := Result{Rule: rule.ID, Issuer: rule.Issuer, Profile: rule.Profile.Name, Account: rule.Account,
		Gate: c.Contract.GateOf(rule.Profile)}
	tokens := bearersByRule(c.Rules)[rule]
	static := rule.Kind == identity.Bearers
	if static && len(tokens) == 0 { // earlier rules refuse every secret of this rule, so audit it without them
		tokens = bearersByRule(&login.Rules{Issuers: c.Issuers, List: c.Granting()})[rule]
	}
	if !static {
		tokens = generate(c.Rules, rule, sizesOf(rule)...)
	}
	for _, t := range tokens {
		result.Tokens++
		g, refusal := c.apply(rule, t)
		if refusal != nil {
			c.refused(rule, t, refusal, static)
			continue
		}
		result.Admitted++
		c.rowAccess(g)
		result.JWTBytes = max(result.JWTBytes, g.JWTBytes)
		if err := c.audit(g); err != nil {
			return err
		}
	}
	if result.Admitted == 0 {
		c.report.add(rule, audit.Error, "unproven", "no token was admitted, so the rule was not audited",
			"compare its conditions and parameters with the profile; try a real token with cotalctl callout explain")
	}
	c.report.Rules = append(c.report.Rules, result)
	return nil
}

func (c *checker) apply(rule *login.Rule, t token) (g login.Grant, refusal *identity.Refusal) {
	if _, err := rule.Unmet(t.claims); err != nil {
		return g, &identity.Refusal{Reason: login.BadClaim, Detail: err.Error(), Hint: "use the claim with one type"}
	}
	g, err := c.Apply(rule, t.claims, rule.SampleConnection())
	errors.As(err, &refusal)
	return g, refusal
}

func (c *checker) refused(rule *login.Rule, t token, refusal *identity.Refusal, static bool) {
	message := t.name + " is refused: " + refusal.Detail
	switch {
	case refusal.Reason == login.TooLarge && !static:
		c.report.add(rule, audit.Error, refusal.Reason, message, c.fittingBound(*rule))
	case static || refusal.Reason != login.BadClaim:
		c.report.add(rule, audit.Error, refusal.Reason, message, refusal.Hint)
	case t.largest:
		c.report.add(rule, audit.Warning, "unsized", message, hintUnsized)
	}
}

const hintUnsized = "larger credentials may be possible; one above the gate is refused at login"

// fittingBound returns a hint with the largest max_items at which the rule's JWT stays within the contract's size limit (gate).
func (c *checker) fittingBound(rule login.Rule) string {
	most := sort.Search(rule.MaxItems, func(i int) bool {
		smaller := rule
		smaller.MaxItems = i + 1
		return slices.ContainsFunc(generate(c.Rules, &smaller, sizesOf(&smaller)...), func(t token) bool {
			_, refusal := c.apply(&smaller, t)
			return refusal != nil && refusal.Reason == login.TooLarge
		})
	})
	if most == 0 {
		return "lower max_bytes, or give the profile fewer rows"
	}
	return fmt.Sprintf("write max_items: %d in the rule, or lower max_bytes", most)
}

func (c *checker) audit(g login.Grant) error {
	scope, err := compile.NewScope(c.Contract, c.Topology, g.Profile, compile.Input{Values: g.Params})
	if err != nil {
		return err
	}
	findings, err := c.judge.Set(audit.NewHolder(scope, g.Profile), g.Set)
	for _, f := range findings {
		if f.Counts() {
			c.report.add(g.Rule, audit.Error, f.Code, f.Entry+": "+f.Message, "cotalctl explain "+f.Code)
		}
	}
	return err
}

// conditions warns of a condition that can hardly hold. In a rule that refuses, it lets in whom the rule was written for.
func (c *checker) conditions(rule *login.Rule) {
	for _, condition := range rule.When {
		for _, v := range append([]any{condition.Claim.String()}, condition.Values...) {
			if text, ok := v.(string); ok && pasted(text) {
				c.report.add(rule, audit.Warning, "odd_text", fmt.Sprintf("the condition has %+q, whose quotes or spaces are part of the text", text),
					`write it with plain quotes ("), or none`)
				return
			}
		}
	}
	issuer := c.Issuers[slices.IndexFunc(c.Issuers, func(is identity.Issuer) bool { return is.Name == rule.Issuer })]
	applies := func(b identity.Bearer) bool {
		unmet, _ := rule.Unmet(b.Identity(issuer.Name).Claims) // a claim of the wrong type is refused too
		return len(unmet) == 0
	}
	if rule.Refuses && issuer.Kind == identity.Bearers && !slices.ContainsFunc(issuer.Bearers, applies) {
		c.report.add(rule, audit.Warning, "refuses_nobody", "no bearer of "+issuer.Name+" meets its conditions", "compare them with the bearers' claims, or remove the rule")
	}
}

// pasted reports whether a text has typographic quotes around it, or a character that cannot be seen.
func pasted(text string) bool {
	quoted := strings.TrimLeft(text, "“”„‘’‚«»") != text && strings.TrimRight(text, "“”‘’«»") != text
	return quoted || strings.TrimSpace(text) != text || strings.ContainsFunc(text, func(r rune) bool { return !unicode.IsPrint(r) })
}

// settings warns of settings that are valid but probably unintended.
func (c *checker) settings(rule *login.Rule) {
	warn := func(code, message, hint string) { c.report.add(rule, audit.Warning, code, message, hint) }
	if id := login.InboxParam(rule.Profile); id != nil && !rule.ClientID && rule.Params[id.Name] == nil {
		hint := `add connection: {` + id.Name + `: "{connect.user}"}`
		if id.IsUserKey {
			hint = "the inbox is named by a key that the server makes; mint a credential for a client that sends requests"
		}
		warn("no_inbox", "clients cannot know their inbox, so their requests get no replies", hint)
	}
	if rule.Lifetime > rule.Longest() {
		warn("lifetime", fmt.Sprintf("the profile shortens the lifetime from %s to %s", rule.Lifetime, rule.Longest()), "lower the rule's lifetime")
	}
	if rule.Kind == identity.Bearers {
		return
	}
	if message, hint := c.Unbounded(rule); message != "" {
		c.report.add(rule, audit.Error, "public_issuer", message, hint)
	} else if len(rule.When) == 0 && rule.Profile.Trust != contract.TrustUntrusted {
		warn("unconditional", "every identity of "+rule.Issuer+" gets the trusted profile "+rule.Profile.Name, "add when:")
	}
	for _, s := range slotsOf(rule) {
		longest := len(strings.Join(s.Texts, ""))
		for _, claim := range s.Claims {
			if _, encoded := claim.Plain(); encoded {
				longest += login.TokenBytes
			} else if strings.Contains(claim.String(), "|") {
				warn("odd_claim", "no provider is known to send a claim named "+claim.String(), "the only encoding is |token")
			}
		}
		if t := s.element(); t != nil && t.Kind == contract.TypeScalar && t.Grammar.Max > 0 && longest > t.Grammar.Max {
			warn("too_long", fmt.Sprintf("parameter %s can be %d bytes long, but its limit is %d", s.path, longest, t.Grammar.Max), "shorten the text around it")
		}
		if t := s.element(); t != nil && (t.Kind == contract.TypeRecord || t.Kind == contract.TypePattern) {
			warn("unsized", "parameter "+s.path+" is tried with samples, not with its largest values", hintUnsized)
		}
	}
}
