package login

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

// maxSearched limits the length of a list claim that a "has" condition searches.
const maxSearched = 1024

// CondWord tests for a word of a text such as scope, or for an item of a list: providers send both.
const CondWord contract.CondKind = "word"

// Condition is a test of one claim.
type Condition struct {
	Claim  Path
	Kind   contract.CondKind // present, absent, in, has or [CondWord]
	Values []any             // all string, all bool or all json.Number
}

func (c Condition) String() string {
	if len(c.Values) == 0 {
		return fmt.Sprintf("%s is %s", c.Claim, c.Kind)
	}
	values := make([]string, len(c.Values))
	for i, v := range c.Values {
		values[i] = describe(v)
	}
	verb := " is "
	if c.Kind == contract.CondHas {
		verb = " has "
	} else if c.Kind == CondWord {
		verb = " has the word "
	}
	return c.Claim.String() + verb + strings.Join(values, " or ")
}

// Holds reports whether the claims meet the condition. A claim of the wrong type is an error rather than a mismatch, so that it cannot skip
// a narrow rule and reach a wider one.
func (c Condition) Holds(claims map[string]any) (bool, error) {
	v, err := c.Claim.Lookup(claims)
	switch {
	case err != nil:
		return false, err
	case v == nil:
		return c.Kind == contract.CondAbsent, nil
	case len(c.Values) == 0:
		return c.Kind == contract.CondPresent, nil
	}
	items := []any{v}
	if text, ok := v.(string); ok && c.Kind == CondWord {
		return slices.Contains(strings.Split(text, " "), c.Values[0].(string)), nil // only a space separates (RFC 6749 §3.3)
	} else if c.Kind == contract.CondHas || c.Kind == CondWord {
		var ok bool
		if items, ok = v.([]any); !ok || len(items) > maxSearched {
			return false, c.Claim.wrong(v, fmt.Sprintf("a list of at most %d", maxSearched))
		}
	}
	found := false
	for _, item := range items {
		if reflect.TypeOf(item) != reflect.TypeOf(c.Values[0]) {
			return false, c.Claim.wrong(item, "a value of the same type as "+describe(c.Values[0]))
		}
		found = found || slices.Contains(c.Values, item)
	}
	return found, nil
}

// Unmet returns the conditions that the claims fail, and the error of the first one that cannot be tested.
func (r *Rule) Unmet(claims map[string]any) (unmet []Condition, err error) {
	for _, c := range r.When {
		ok, bad := c.Holds(claims)
		if err = cmp.Or(err, bad); !ok && bad == nil {
			unmet = append(unmet, c)
		}
	}
	return unmet, err
}

// Match returns the first rule whose conditions the identity does not fail. It also returns a refusal if that rule has refuse: true, or if
// one of its claims has the wrong type.
func (r *Rules) Match(id *identity.Identity) (*Rule, error) {
	var nearest *Rule
	var missing []Condition
	for _, rule := range r.List {
		if rule.Issuer != id.Issuer {
			continue
		}
		switch unmet, err := rule.Unmet(id.Claims); {
		case len(unmet) == 0 && err != nil:
			return rule, rule.refuse(BadClaim, err)
		case len(unmet) == 0 && rule.Refuses:
			return rule, &identity.Refusal{Reason: ByRule, Detail: "rule " + rule.ID + " refuses " + describe(id.Subject),
				Hint: "to admit this identity, change the rule at " + rule.Pos.String()}
		case len(unmet) == 0:
			return rule, nil
		case !rule.Refuses && (nearest == nil || len(unmet) < len(missing)):
			nearest, missing = rule, unmet
		}
	}
	hint := "add a rule with issuer: " + id.Issuer
	if nearest != nil {
		hint = "rule " + nearest.ID + " matches if " + AllOf(missing)
	}
	return nil, &identity.Refusal{Reason: NoRule, Detail: "no rule of issuer " + id.Issuer + " matches " + describe(id.Subject), Hint: hint}
}

// AllOf joins conditions into one phrase.
func AllOf(conditions []Condition) string {
	return strings.Join(slice.Map(conditions, Condition.String), " and ")
}
