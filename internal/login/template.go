package login

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/login/identity"
)

// Template is a string with claim placeholders. Texts[i] precedes Claims[i], and the last of Texts follows the last claim.
type Template struct {
	Texts  []string
	Claims []Path
}

// ParseTemplate reads a text such as "staff-{sub}" or "ci-{sub|token}".
func ParseTemplate(text string) (t Template, err error) {
	for {
		before, rest, open := strings.Cut(text, "{")
		name, after, closed := strings.Cut(rest, "}")
		if open != closed || strings.Contains(before, "}") {
			return t, errors.New("write each claim between braces, as in {sub}")
		}
		if t.Texts = append(t.Texts, before); !open {
			return t, nil
		}
		if before == "" && len(t.Claims) > 0 {
			return t, errors.New("put a separator between the claims, or two identities can get the same value")
		}
		name, encoded := strings.CutSuffix(name, tokenSuffix)
		path, err := ParsePath(name)
		if err != nil {
			return t, err
		} else if encoded {
			path = append(path, tokenStep)
		}
		t.Claims, text = append(t.Claims, path), after
	}
}

// Whole reports whether the template is one claim and nothing else. It then has the type of that claim.
func (t Template) Whole() bool { return len(t.Claims) == 1 && t.Texts[0] == "" && t.Texts[1] == "" }

// filler puts claims into the value of one parameter.
type filler struct {
	rule   *Rule
	param  string // "" for a required row
	claims map[string]any
}

func (f filler) fill(v any) (_ any, err error) {
	switch v := v.(type) {
	case Template:
		if v.Whole() {
			return f.claim(v.Claims[0])
		}
		return f.join(v)
	case []any:
		out := make([]any, len(v))
		for i, item := range v {
			if out[i], err = f.fill(item); err != nil {
				return nil, err
			}
		}
		return out, nil
	case map[string]any:
		out := make(map[string]any, len(v))
		for _, key := range sorted.Keys(v) {
			if out[key], err = f.fill(v[key]); err != nil {
				return nil, err
			}
		}
		return out, nil
	}
	return v, nil
}

// claim refuses an absent claim even for an optional parameter, whose default may grant more than any value.
func (f filler) claim(p Path) (any, error) {
	v, err := p.Lookup(f.claims)
	if err != nil {
		return nil, err
	}
	if v == nil && f.param == "" {
		return nil, &problem.Problem{What: fmt.Sprintf("claim %s is missing, and a required entry needs it", p), Hint: "have the issuer add it"}
	}
	if v == nil {
		return nil, &problem.Problem{What: fmt.Sprintf("claim %s is missing, and parameter %s needs it", p, f.param),
			Hint: "have the issuer add it, or put a rule for identities without it first"}
	}
	// A certificate's o, ou and dns are always lists. With one item, they can fill a parameter that takes one value.
	if list, _ := v.([]any); len(list) == 1 && f.rule.Kind == identity.Certificate {
		if t := f.rule.Profile.TypeOf(f.param); f.param == "" || t != nil && t.Kind == contract.TypeScalar {
			v = list[0]
		}
	}
	return v, f.checkValue(p, v)
}

// join fills a template to build one string. Different claim values always give different strings.
func (f filler) join(t Template) (string, error) {
	out := t.Texts[0]
	for i, p := range t.Claims {
		v, err := f.claim(p)
		if err != nil {
			return "", err
		}
		text, _ := v.(string)
		if text == "" || strings.Contains(text, ".") {
			problem := p.wrong(v, "a string without dots")
			problem.Hint = p.fitHint()
			return "", problem
		}
		next := t.Texts[i+1]
		if i+1 < len(t.Claims) && strings.Index(text+next, next) < len(text) {
			return "", p.wrong(v, fmt.Sprintf("a string without the separator %q", next))
		}
		out += text + next
	}
	return out, nil
}

// checkValue rejects claim values that are too long or contain wildcards. A parameter's grammar may allow them, but a claim is less trusted
// than the operator.
func (f filler) checkValue(p Path, v any) error {
	var items []any
	switch v := v.(type) {
	case bool:
	case string:
		if len(v) > f.rule.MaxBytes {
			problem := p.wrong(v, fmt.Sprintf("at most %d bytes (max_bytes)", f.rule.MaxBytes))
			problem.Hint = p.fitHint()
			return problem
		}
		if strings.ContainsAny(v, "*>") && !slices.Contains(f.rule.Wildcards, f.param) {
			problem := p.wrong(v, "free of wildcards")
			if TakesWildcards(f.rule.Profile.TypeOf(f.param)) {
				problem.Hint = "if the issuer may grant whole subtrees, add wildcards: [" + f.param + "] to the rule"
			}
			return problem
		}
	case []any:
		if items = v; len(v) > f.rule.MaxItems {
			problem := p.wrong(v, fmt.Sprintf("a list of at most %d items", f.rule.MaxItems))
			problem.Hint = "raise max_items in the rule, and run cotalctl callout check"
			return problem
		}
	case map[string]any:
		items = sorted.Values(v)
	default:
		return p.wrong(v, "a string, true, false, or a list or object of them")
	}
	for _, item := range items {
		if err := f.checkValue(p, item); err != nil {
			return err
		}
	}
	return nil
}

// TakesWildcards reports whether a value of the type may contain a wildcard.
func TakesWildcards(t *contract.Type) bool {
	switch {
	case t == nil:
		return false
	case t.Kind == contract.TypeList:
		return TakesWildcards(t.Elem)
	case t.Kind == contract.TypeScalar:
		return t.Grammar.Tail || t.Grammar.Star != contract.StarNone
	}
	return t.Kind == contract.TypePattern || t.Kind == contract.TypeRecord
}

// split is the inverse of [filler.join]: it returns the claim values that produce text.
func (t Template) split(text string) (values []string, ok bool) {
	text, ok = strings.CutPrefix(text, t.Texts[0])
	for i := 0; ok && i < len(t.Claims); i++ {
		var value string
		if i+1 < len(t.Claims) {
			value, text, ok = strings.Cut(text, t.Texts[i+1])
		} else {
			value, ok = strings.CutSuffix(text, t.Texts[i+1])
			text = ""
		}
		values, ok = append(values, value), ok && value != "" && !strings.Contains(value, ".")
	}
	return values, ok && text == ""
}
