package check

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

// Trial is how a rule has fared with its samples. Those are its static bearers, or generated tokens of typical size.
type Trial struct {
	Rule     *login.Rule
	Admitted int
	Refused  []Refused
}

// Refused is a sample that its rule did not admit.
type Refused struct {
	Sample  string // such as "bearer kiosk"
	Why     string
	Certain bool // it is real, or the contract refuses it. Otherwise the sample may be at fault
}

// Why returns the reason for a refusal, if possible for a certain one, or for having no sample.
func (t Trial) Why() string {
	switch {
	case t.Certain():
		return t.certain()[0].String()
	case len(t.Refused) > 0:
		return t.Refused[0].String()
	case t.Rule.Kind == identity.Bearers:
		return "no bearer of " + t.Rule.Issuer + " reaches it"
	}
	return "no sample meets its conditions"
}

func (r Refused) String() string { return r.Sample + " is refused: " + r.Why }

// Try takes samples for each rule that grants through the decision of a real login, with its compilation and the contract's invariants.
// It ignores who is revoked, and reads no entry.
func Try(rules *login.Rules) []Trial {
	// The copy has no revocations, and takes its caches with it.
	open := &login.Rules{Name: rules.Name, Space: rules.Space, Contract: rules.Contract, Topology: rules.Topology, List: rules.List}
	bearers := bearersByRule(rules)
	return slice.Map(rules.Granting(), func(rule *login.Rule) Trial {
		t := Trial{Rule: rule}
		if rule.Kind == identity.Bearers {
			t.run(open, bearers[rule])
			return t
		}
		t.run(open, generate(open, rule, typical))
		if t.Admitted == 0 && !t.Certain() {
			t.run(open, generate(open, rule, smallest, largest))
		}
		return t
	})
}

// bearersByRule returns the static bearers by the first rule that matches them.
func bearersByRule(rules *login.Rules) map[*login.Rule][]token {
	bearers := map[*login.Rule][]token{}
	for _, provider := range rules.Issuers {
		for _, b := range provider.Bearers {
			id := b.Identity(provider.Name)
			first, _ := rules.Match(&id) // the decision repeats a refusal
			bearers[first] = append(bearers[first], token{name: "bearer " + b.Name, claims: id.Claims})
		}
	}
	return bearers
}

// Certain reports whether the rule has refused a sample for certain.
func (t Trial) Certain() bool { return len(t.certain()) > 0 }

func (t Trial) certain() []Refused {
	return slice.Filter(t.Refused, func(r Refused) bool { return r.Certain })
}

func (t *Trial) run(rules *login.Rules, samples []token) {
	isReal := t.Rule.Kind == identity.Bearers
	for _, sample := range samples {
		id := identity.Identity{Issuer: t.Rule.Issuer, Claims: sample.claims}
		if !isReal {
			id.Claims = pastEarlierRules(rules, t.Rule, sample.claims)
		}
		if first, _ := rules.Match(&id); first != nil && first != t.Rule {
			t.Refused = append(t.Refused, Refused{Sample: sample.name, Why: "rule " + first.ID + " matches first"})
			continue
		}
		_, err := rules.Decide(&id, t.Rule.SampleConnection(), time.Time{})
		refusal, refused := errors.AsType[*identity.Refusal](err)
		if !refused {
			t.Admitted++
			continue
		}
		byContract := refusal.Reason == login.NotGranted || refusal.Reason == login.TooLarge
		why := strings.TrimPrefix(refusal.Detail, "rule "+t.Rule.ID+": ")
		t.Refused = append(t.Refused, Refused{Sample: sample.name, Why: why, Certain: isReal || byContract})
	}
}

// pastEarlierRules changes generated claims so that no earlier rule matches them, as far as it finds a way.
func pastEarlierRules(rules *login.Rules, rule *login.Rule, claims map[string]any) map[string]any {
	claims = clone(claims)
	if claims["sub"] == nil { // every identity has one
		claims["sub"] = "a"
	}
	matches := func(r *login.Rule, claims map[string]any) bool {
		unmet, _ := r.Unmet(claims) // the decision reports a wrong type
		return r.Issuer == rule.Issuer && len(unmet) == 0
	}
	for _, earlier := range rules.List[:slices.Index(rules.List, rule)] {
		if !matches(earlier, claims) {
			continue
		}
		others := variations(claims, earlier, rule)
		escapes := func(other map[string]any) bool { return matches(rule, other) && !matches(earlier, other) }
		if at := slices.IndexFunc(others, escapes); at >= 0 {
			claims = others[at]
		}
	}
	return claims
}

// variations returns copies of some claims, each with another value for a claim that an earlier rule tests.
func variations(claims map[string]any, earlier, rule *login.Rule) (all []map[string]any) {
	for _, c := range earlier.When {
		values := []any{"other", []any{"other"}}
		for _, own := range rule.When {
			if slices.Equal(own.Claim, c.Claim) {
				values = slices.Concat(own.Values, values)
			}
		}
		for _, v := range values {
			all = append(all, c.Claim.Put(clone(claims), v))
		}
	}
	return all
}

func clone(claims map[string]any) map[string]any {
	out := map[string]any{}
	maps.Copy(out, claims)
	for name, v := range out {
		if inner, is := v.(map[string]any); is {
			out[name] = clone(inner)
		}
	}
	return out
}

// Admitting returns the ids of the rules that have admitted a sample.
func Admitting(trials []Trial) (ids []string) {
	for _, t := range trials {
		if t.Admitted > 0 {
			ids = append(ids, t.Rule.ID)
		}
	}
	return ids
}

// Loss is a rule that no longer admits a sample.
type Loss struct {
	Rule *login.Rule
	Text string
}

// Lost compares the trials of two versions of the rules or their contract.
func Lost(before, after []Trial) (lost []Loss) {
	earlier := slice.Group(before, func(t Trial) string { return t.Rule.ID })
	for _, is := range after {
		was := earlier[is.Rule.ID]
		if was == nil || was[0].Admitted == 0 {
			continue
		}
		known := slice.Group(was[0].certain(), func(r Refused) string { return r.Sample })
		newly := slice.Filter(is.certain(), func(r Refused) bool { return known[r.Sample] == nil })
		if is.Admitted == 0 {
			lost = append(lost, Loss{is.Rule, "rule " + is.Rule.ID + " would admit nobody: " + is.Why()})
		} else if len(newly) > 0 {
			lost = append(lost, Loss{is.Rule, "rule " + is.Rule.ID + " would refuse some logins: " + newly[0].String()})
		}
	}
	return lost
}

// Confined returns the rules whose profile would refuse a type of connection or a network that it admits now, or that would reach another
// account. A sample shows none of that.
func Confined(old, next *login.Rules) (lost []Loss) {
	earlier := slice.Group(old.Granting(), func(rule *login.Rule) string { return rule.ID })
	for _, rule := range next.Granting() {
		for _, was := range earlier[rule.ID] {
			if !slices.Contains(old.SignedAccounts(), rule.Account) {
				lost = append(lost, Loss{rule, "rule " + rule.ID + " would need a key for account " + rule.Account +
					": run cotalctl callout provision after this, and restart the service"})
			}
			exceeded := contract.Exceeded(contract.LoginTerms(was.Profile), rule.Profile)
			for _, term := range contract.LoginTerms(rule.Profile).List() {
				isOfConnection := term.Key == contract.TermTypes || term.Key == contract.TermNetworks
				if isOfConnection && slices.Contains(exceeded, term.Key) {
					lost = append(lost, Loss{rule, "rule " + rule.ID + " would refuse each client outside " + term.Key + " " + strings.Join(term.Values, ", ")})
				}
			}
		}
	}
	return lost
}
