package ledger

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// Table lists the entries that a store may write. The first family that matches a key applies. Keys of no family can be
// read but not written, so a store with a nil table is read-only.
type Table []Family

// Family describes the entries whose keys match a pattern. An entry without a state has the state "".
type Family struct {
	Pattern string              // such as "cred.*.*"; * is one token, a final > is one or more
	Field   string              // the field that holds the state; "state" if empty
	Born    []string            // the states in which an entry may be created; if empty, it must be created without a state
	Moves   map[string][]string // the states that may follow each state; list the state itself to allow a rewrite
	Expires bool                // whether a write may carry a [TTL]
	// Check, if set, can refuse a write that the states allow. old is nil for a create.
	Check func(key string, old, next []byte) error
}

const maxKey = 1024

func (t Table) family(key string) *Family {
	for i := range t {
		if matches(t[i].Pattern, key) {
			return &t[i]
		}
	}
	return nil
}

func (f *Family) state(value []byte) (state string, err error) {
	var fields map[string]json.RawMessage
	if json.Unmarshal(value, &fields) != nil || fields == nil {
		return "", errors.New("the value is not a JSON object")
	}
	name := cmp.Or(f.Field, "state")
	if raw, ok := fields[name]; ok && json.Unmarshal(raw, &state) != nil {
		return "", fmt.Errorf("the field %s is not a string", name)
	}
	return state, nil
}

func (f *Family) born(state string) bool {
	return slices.Contains(f.Born, state) || len(f.Born) == 0 && state == ""
}

// checkStored rejects a value whose state the family does not define.
func (f *Family) checkStored(value []byte) error {
	state, err := f.state(value)
	if err != nil || f.born(state) {
		return err
	}
	for from, to := range f.Moves {
		if from == state || slices.Contains(to, state) {
			return nil
		}
	}
	return fmt.Errorf("%s has no state %.40q", f.Pattern, state)
}

func (f *Family) checkWrite(key string, old, next []byte) error {
	to, err := f.state(next)
	if err != nil {
		return err
	}
	if old == nil && !f.born(to) {
		return fmt.Errorf("an entry cannot be created in the state %q", to)
	}
	if old != nil {
		from, err := f.state(old)
		if err != nil {
			return err
		}
		if !slices.Contains(f.Moves[from], to) {
			return fmt.Errorf("an entry cannot move from %q to %q", from, to)
		}
	}
	if f.Check != nil {
		return f.Check(key, old, next)
	}
	return nil
}

func matches(pattern, key string) bool {
	for {
		p, restP, moreP := strings.Cut(pattern, ".")
		k, restK, moreK := strings.Cut(key, ".")
		switch {
		case p == ">":
			return true
		case p != "*" && p != k, moreP != moreK:
			return false
		case !moreP:
			return true
		}
		pattern, key = restP, restK
	}
}

// checkKey accepts the keys that NATS key-value clients accept, and also patterns if wildcards is set.
func checkKey(key string, wildcards bool) error {
	if len(key) > maxKey {
		return fmt.Errorf("%w: it has more than %d bytes", ErrKey, maxKey)
	}
	tokens := strings.Split(key, ".")
	for i, t := range tokens {
		if !validToken(t) && !(wildcards && (t == "*" || t == ">" && i == len(tokens)-1)) {
			return fmt.Errorf("%w %q: use letters, digits and - _ / = between the dots", ErrKey, key)
		}
	}
	return nil
}

func validToken(t string) bool {
	return t != "" && !strings.ContainsFunc(t, func(c rune) bool {
		return !('a' <= c && c <= 'z' || 'A' <= c && c <= 'Z' || '0' <= c && c <= '9' || strings.ContainsRune("-_/=", c))
	})
}
