package login

import (
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
)

// Path names a claim. A dot always descends into an object, so that a claim named "a.b" is not mistaken for the field b of a.
type Path []string

const segmentExpr = `\[[^\[\]{}]+\]|[^\[\]{}.\s]+`

// ParsePath reads "realm_access.roles", or "[kubernetes.io].namespace" where a name has dots.
func ParsePath(text string) (Path, error) {
	path := Path(regexp.MustCompile(segmentExpr).FindAllString(text, -1))
	if text == "" || strings.Join(path, ".") != text {
		return nil, errors.New("write a claim as realm_access.roles, and a name with dots or blanks in brackets: [kubernetes.io].namespace")
	}
	if strings.HasSuffix(text, tokenSuffix) {
		return nil, errors.New(tokenSuffix + " works only between braces, and once: test the claim as the issuer sends it")
	}
	if path[0] == "connect" {
		return nil, errors.New("the client chooses this value: it may only fill the inbox id, under the key connection")
	}
	for i, name := range path {
		path[i] = strings.Trim(name, "[]")
	}
	return path, nil
}

func (p Path) String() string {
	if plain, encoded := p.Plain(); encoded {
		return plain.String()
	}
	names := slices.Clone(p)
	for i, name := range names {
		if strings.ContainsAny(name, ". ") {
			names[i] = "[" + name + "]"
		}
	}
	return strings.Join(names, ".")
}

// Lookup returns the claim, or nil if it is absent. It returns an error for a null, which is neither a value nor absent, and for a
// claim that the issuer has withheld.
func (p Path) Lookup(claims map[string]any) (any, error) {
	if plain, encoded := p.Plain(); encoded {
		v, err := plain.Lookup(claims)
		if err != nil {
			return nil, err
		}
		return plain.toToken(v)
	}
	var v any = claims
	for i, name := range p {
		object, ok := v.(map[string]any)
		if !ok {
			return nil, p[:i].wrong(v, "an object")
		}
		if v, ok = object[name]; !ok {
			return nil, p.withheld(claims)
		}
	}
	if v == nil {
		return nil, p.wrong(v, "a value")
	}
	return v, nil
}

// withheld returns an error if the token says that a missing claim exists elsewhere (OpenID Connect Core §5.6.2). Entra does so for a user
// in many groups.
func (p Path) withheld(claims map[string]any) error {
	var marker string
	switch names, readable := claims["_claim_names"].(map[string]any); {
	case names[p[0]] != nil, !readable && claims["_claim_names"] != nil:
		marker = "_claim_names"
	case p[0] == "groups" && claims["hasgroups"] != nil && claims["hasgroups"] != false:
		marker = "hasgroups"
	default:
		return nil
	}
	return &problem.Problem{What: fmt.Sprintf("the issuer has withheld claim %s, and sends %s in its place", p, marker),
		Hint: "have the issuer send the claim itself; in Entra, send only the groups assigned to the application, or use app roles"}
}

func (p Path) wrong(v any, want string) *problem.Problem {
	return &problem.Problem{What: "claim " + p.String() + " must be " + want + ", not " + describe(v)}
}

// describe formats an untrusted value for a message, with a bounded length.
func describe(v any) string {
	switch v := v.(type) {
	case nil:
		return "null"
	case string:
		const most = 80
		if v = problem.Redact(v); len(v) > most {
			return strconv.Quote(v[:most]) + "…"
		}
		return strconv.Quote(v)
	case bool:
		return strconv.FormatBool(v)
	case json.Number:
		return fmt.Sprintf("the number %.20s", v)
	case []any:
		return fmt.Sprintf("a list of %d", len(v))
	}
	return "an object"
}

// Put sets a claim, creating its parent objects as needed.
func (p Path) Put(claims map[string]any, v any) map[string]any {
	if claims == nil {
		claims = map[string]any{}
	}
	if p, _ = p.Plain(); len(p) > 1 {
		inner, _ := claims[p[0]].(map[string]any)
		v = p[1:].Put(inner, v)
	}
	claims[p[0]] = v
	return claims
}
