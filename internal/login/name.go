package login

import (
	"slices"
	"strings"
)

// CanName reports whether the rule could admit a login with the given name. It returns true if the name cannot be split into parameters.
func (r *Rule) CanName(name string) bool {
	if _, derived := Principal(r.Profile); derived {
		return true
	}
	parts := strings.Split(name, ".")
	if parts[0] != r.Profile.Name || len(r.Profile.Tags) == 0 {
		return name == r.Profile.Name
	}
	if len(parts) != 1+len(r.Profile.Tags) {
		return true
	}
	for i, tag := range r.Profile.Tags {
		switch value := r.Params[tag].(type) {
		case string:
			if value != parts[i+1] {
				return false
			}
		case Template:
			if _, ok := value.split(parts[i+1]); !ok {
				return false
			}
		}
	}
	return true
}

// OwnRow returns the rule's first required row for a name such as web.alice. It returns false unless the name alone determines the row's
// key and no other name shares that key.
func (r *Rule) OwnRow(name string) (Ref, bool) {
	if len(r.Must) == 0 || len(r.Must[0].Key.Claims) == 0 {
		return Ref{}, false
	}
	first := r.Must[0]
	for _, tag := range r.Profile.Tags {
		t, _ := r.Params[tag].(Template)
		for _, claim := range t.Claims {
			if !slices.ContainsFunc(first.Key.Claims, func(p Path) bool { return slices.Equal(p, claim) }) {
				return Ref{}, false
			}
		}
	}
	key, err := filler{rule: r, claims: r.claimsIn(name)}.key(first.Key)
	return Ref{first.Resource, key}, err == nil
}
