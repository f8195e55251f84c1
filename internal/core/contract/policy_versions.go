package contract

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// KeyWas is the key with which a profile of a policy states its first name.
const KeyWas = "was"

// FirstNames returns what "was" states, by profile.
func FirstNames(c *Contract) map[string]string {
	names := map[string]string{}
	for _, s := range c.Statements {
		if s.Section == "profiles" && s.Key == KeyWas {
			names[s.Name] = s.Value
		}
	}
	return names
}

// Renames has the new names of profiles, by their old ones.
type Renames map[string]string

// RenamesOf finds the profiles that next has under another name than old, which may be nil. Going back from a rename is one too.
func RenamesOf(old, next *Contract) Renames {
	if old == nil {
		return nil
	}
	before, after := FirstNames(old), FirstNames(next)
	gone := map[string]string{} // by name and by first name
	for _, name := range DeclaredProfiles(old) {
		if next.Profiles[name] == nil && FoundProfile(next, name) == nil {
			gone[name] = name
			gone[cmp.Or(before[name], name)] = name
		}
	}
	renames := Renames{}
	for _, name := range DeclaredProfiles(next) {
		from := cmp.Or(gone[after[name]], gone[name])
		isNew := old.Profiles[name] == nil && FoundProfile(old, name) == nil
		if from != "" && isNew && renames[from] == "" {
			renames[from] = name
		}
	}
	return renames
}

// Of returns the new name of a profile, or of a user such as web.alice.
func (r Renames) Of(name string) string {
	profile, _, _ := strings.Cut(name, ".")
	return cmp.Or(r[profile], profile) + name[len(profile):]
}

// Renamed returns old with the names that next has for its profiles. They keep what they may do, their inboxes and their consumers.
func Renamed(old, next *Contract) *Contract {
	renames := RenamesOf(old, next)
	if len(renames) == 0 {
		return old
	}
	c := *old
	c.Profiles = map[string]*Profile{}
	for _, p := range sorted.Values(old.Profiles) {
		renamed := *p
		renamed.Name = renames.Of(p.Name)
		c.Profiles[renamed.Name] = &renamed
	}
	c.Rows = slice.Map(old.Rows, func(row *Row) *Row {
		renamed := *row
		renamed.Profiles = slice.Map(row.Profiles, renames.Of)
		return &renamed
	})
	c.Users = slices.Clone(old.Users)
	for i, u := range c.Users {
		c.Users[i].Name = renames.Of(u.Name)
		c.Users[i].Profile = renames.Of(u.Profile)
	}
	c.Statements = slice.Map(old.Statements, func(s Statement) Statement {
		if s.Section == "profiles" {
			s.Name = renames.Of(s.Name)
		}
		return s
	})
	c.Tests = nil
	c.IndexRows()
	return &c
}

// WithEmptyAccounts returns a policy with further accounts, in which only the built-in profiles may do anything.
func WithEmptyAccounts(policy *Contract, names []string) *Contract {
	if len(names) == 0 {
		return policy
	}
	c, topology := *policy, *policy.Topologies[0]
	topology.Accounts = slices.Concat(topology.Accounts, names)
	c.Topologies = []*Topology{&topology}
	c.Rows = slices.Clone(c.Rows)
	for _, row := range policy.Rows {
		aboutAccount := row.Builtin && row.Account == topology.Accounts[0] && row.Op.Kind == OpAPI && row.Op.Resource == ""
		if !aboutAccount {
			continue
		}
		for _, name := range names {
			copied := *row
			copied.Account = name
			c.Rows = append(c.Rows, &copied)
		}
	}
	c.IndexRows()
	return &c
}
