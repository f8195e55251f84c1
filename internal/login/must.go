package login

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
)

// Must is a stored row (an entry of a key-value bucket) that a rule requires at each login.
type Must struct {
	Pos      problem.Pos
	Resource string // the contract's name of the bucket
	Bucket   string // the bucket's name on the server
	Key      Template
	Where    []Condition // conditions on the row's fields
	Bound    []Binding
	Until    Path // the field that holds the row's expiry, or nil
}

// Binding requires a field of a row to equal a value that claims fill.
type Binding struct {
	Field Path
	Value Template
}

// Need is a [Must] with the claims of one login filled in.
type Need struct {
	Ref
	Bucket string
	Where  []Condition
	Until  Path
}

// Ref names a row.
type Ref struct {
	Resource string `json:"resource"`
	Key      string `json:"key"`
}

func (r Ref) String() string { return r.Key + " of " + r.Resource }

// Prefixes of the tags that name required rows. They contain a dot, which parameter names cannot, so they never collide with a profile's
// tags.
const (
	ruleTag = "login.rule:"
	rowTag  = issuer.EntryTag
)

// HeldTag marks a login whose key is held by a service instead of a client. That service checks the login again at each reconnect.
const HeldTag = "login.held:yes"

// Tag returns the JWT tag that marks each login that requires this row.
func (r Ref) Tag() string { return rowTag + r.Resource + ":" + r.Key }

// ParseTags returns the rule that admitted a login and the rows that it required, in the rule's order.
func ParseTags(tags []string) (rule string, refs []Ref) {
	for _, tag := range tags {
		if id, ok := strings.CutPrefix(tag, ruleTag); ok {
			rule = id
		} else if row, ok := strings.CutPrefix(tag, rowTag); ok {
			resource, key, _ := strings.Cut(row, ":")
			refs = append(refs, Ref{resource, key})
		}
	}
	return rule, refs
}

func (r *Rule) rowTags(needs []Need) (tags []string) {
	if len(needs) > 0 {
		tags = []string{ruleTag + r.ID}
	}
	for _, n := range needs {
		if tag := n.Tag(); !slices.Contains(tags, tag) {
			tags = append(tags, tag)
		}
	}
	return tags
}

// MaxKeyBytes bounds the key of a row.
const MaxKeyBytes = 1024

// ValidKey reports whether a text is the key of one row. It is never a pattern.
func ValidKey(key string) bool {
	return len(key) <= MaxKeyBytes && !strings.Contains("."+key+".", "..") && !strings.ContainsFunc(key, func(c rune) bool {
		return !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.ContainsRune("-_/=.", c))
	})
}

func (r *Rule) needs(claims map[string]any) (needs []Need, err error) {
	f := filler{rule: r, claims: claims}
	for _, m := range r.Must {
		n := Need{Ref{Resource: m.Resource}, m.Bucket, slices.Clip(m.Where), m.Until}
		if n.Key, err = f.key(m.Key); err != nil {
			return nil, err
		}
		for _, b := range m.Bound {
			v, err := f.scalar(b.Value)
			if err != nil {
				return nil, err
			}
			n.Where = append(n.Where, Condition{Claim: b.Field, Kind: contract.CondIn, Values: []any{v}})
		}
		needs = append(needs, n)
	}
	return needs, nil
}

// key builds a row's key. Each claim stays inside one token, so it cannot select another identity's row or another kind of row.
func (f filler) key(t Template) (string, error) {
	key, err := f.join(t)
	if err == nil && !ValidKey(key) {
		err = &problem.Problem{What: "the key " + describe(key) + " of a required entry must be " +
			fmt.Sprintf("at most %d letters, digits and - _ / = between dots", MaxKeyBytes),
			Hint: anyFitHint}
	}
	return key, err
}

// scalar returns the value to compare a row's field with. A template that is a single claim keeps the claim's type.
func (f filler) scalar(t Template) (any, error) {
	if !t.Whole() {
		return f.join(t)
	}
	v, _ := t.Claims[0].Lookup(f.claims)
	if _, ok := v.(json.Number); ok {
		return v, nil
	}
	v, err := f.claim(t.Claims[0])
	if _, isBool := v.(bool); err != nil || isBool {
		return v, err
	}
	if text, _ := v.(string); text == "" {
		return nil, t.Claims[0].wrong(v, "a non-empty string, a number, true or false")
	}
	return v, nil
}

// Covers reports whether ref is the row that m requires for at least one possible set of claims.
func (m *Must) Covers(ref Ref) bool {
	_, ok := m.Key.split(ref.Key)
	return ok && ref.Resource == m.Resource && ValidKey(ref.Key)
}

// Buckets returns the server's names of the buckets that logins read, sorted.
func (r *Rules) Buckets() (names []string) {
	for _, rule := range r.List {
		for _, m := range rule.Must {
			names = append(names, m.Bucket)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}
