// Package compile turns the rows of a contract into the permission set of one user. It is pure: no I/O, clock or randomness.
//
// Start at [Compile] in compile.go: parameters are bound (bind*.go), rows become grants (resolve*.go), closing denies are added
// (close.go), a policy's at_most is applied (ceiling.go) and covered entries are dropped (minimize.go). template*.go compiles for scoped
// signing keys, open*.go with unknown parameters, overlay*.go limits overlays, and sample*.go generates inputs.
package compile

import (
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// Compile returns the permission set of the scope's profile in one account ("" for the profile's own). It resolves the rows, adds closing
// denies, minimizes, and applies [Smallest] to a large set. Invalid rows give [problem.Problems].
func Compile(s *Scope, account string) (*PermissionSet, error) {
	if s.profile == nil {
		return nil, fmt.Errorf("compile needs a profile")
	}
	account, err := accountFor(s.topology, s.profile, account)
	if err != nil {
		return nil, err
	}
	grants, err := resolveRows(s, account)
	if err != nil {
		return nil, err
	}
	if grants, err = closeFor(s.profile, grants); err != nil {
		return nil, err
	}
	space, _ := s.Param(SpaceParam)
	set := &PermissionSet{Contract: s.c.Name, Profile: s.profile.Name, Space: space, Topology: s.topology.Name, Account: account}
	set.Pub, set.Sub = Minimize(underCeiling(s.profile, grants))
	set.keepFound(s.c, s.profile)
	if contract.CeilingOf(s.profile) != nil { // its denies stay as they were found
		return set, nil
	}
	return s.smallest(set)
}

// Tags returns the sorted "name:value" tags of a user JWT of this scope. They are information for people and audits, and grant nothing.
func (s *Scope) Tags() ([]string, error) {
	if s.profile == nil {
		return nil, fmt.Errorf("tags need a profile")
	}
	space, _ := s.Param(SpaceParam)
	tags := []string{"profile:" + s.profile.Name, "space:" + space}
	for _, name := range s.profile.Tags {
		if s.derivedFromAbsent(name) {
			continue
		}
		v, err := s.lookup(name)
		if err != nil {
			return nil, err
		}
		if v != nil && (v.isList || v.fields != nil) {
			return nil, fmt.Errorf("tag %q is not a scalar", name)
		}
		if v.present() {
			tags = append(tags, name+":"+v.text)
		}
	}
	slices.Sort(tags)
	return tags, nil
}

// derivedFromAbsent reports whether a name is derived only from optional parameters that were not given.
func (s *Scope) derivedFromAbsent(name string) bool {
	t, _ := s.definition(name)
	paths := t.Paths()
	for _, path := range paths {
		if v, err := s.lookup(path[0]); err != nil || v.present() {
			return false
		}
	}
	return len(paths) > 0
}
