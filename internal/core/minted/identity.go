package minted

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// ID identifies one credential.
func ID(i keydir.Issued) string { return fmt.Sprint(i.User, i.Issuer, i.IssuedAt) }

// Users finds the credentials that belong to the same user. A user is a profile with the values of its tags. The tags of a profile can
// change between two credentials, so the recorded parameters stand in for a tag that a credential lacks.
type Users struct {
	contract *contract.Contract
	ignored  []string          // tags that may differ between two credentials of one user
	groups   map[string]*group // by [identity.form]
}

// group is the credentials whose identities have the same form, so that the same values can be compared for all of them.
type group struct {
	identities []identity
	indexes    map[string]map[string][]int // positions in identities, by the arguments of [group.with] and then by key; filled on demand
}

// identity is what a record says about its user.
type identity struct {
	keydir.Issued
	tags   []string          // the names of its tags, sorted
	values map[string]string // of the tags, and of the parameters that could be tags
}

// UsersOf indexes credentials. Two lifecycles of one principal, or two instances of one endpoint, count as different users.
func UsersOf(c *contract.Contract, records []keydir.Issued) *Users {
	return index(c, records, "credential")
}

// HoldersOf is [UsersOf], but a new lifecycle or instance counts as the same user. It tells whether a credential has been replaced.
func HoldersOf(c *contract.Contract, records []keydir.Issued) *Users {
	return index(c, records, "credential", "uid", "instance")
}

func index(c *contract.Contract, records []keydir.Issued, ignored ...string) *Users {
	u := &Users{contract: c, ignored: append(ignored, "profile", "space"), groups: map[string]*group{}}
	for _, i := range records {
		id := u.identityOf(i)
		g := cmp.Or(u.groups[id.form()], &group{indexes: map[string]map[string][]int{}})
		g.identities = append(g.identities, id)
		u.groups[id.form()] = g
	}
	return u
}

func (u *Users) identityOf(i keydir.Issued) identity {
	id := identity{Issued: i, values: map[string]string{}}
	id.Profile = cmp.Or(TagOf(i, "profile"), i.Profile) // the record of a connected user has no profile of its own
	if i.Name != "" {
		id.Profile = i.Profile // apply renames a profile in the records, but not in their tags
	}
	for name, value := range i.Values {
		if text, isText := value.(string); isText {
			id.values[name] = text
		}
	}
	for _, tag := range tagsWithout(i) {
		if name, value, _ := strings.Cut(tag, ":"); !slices.Contains(u.ignored, name) {
			id.tags = append(id.tags, name)
			id.values[name] = value
		}
	}
	slices.Sort(id.tags)
	return id
}

// form returns what two identities must share to be compared with a third in the same way.
func (id identity) form() string {
	return fmt.Sprint(id.Profile, id.Contract, id.tags, sorted.Keys(id.values), id.Name != "", isListed(id.Issued))
}

func (id identity) valuesOf(names []string) string {
	return fmt.Sprintf("%q", slice.Map(names, func(name string) string { return id.values[name] }))
}

// Same returns the indexed credentials of the user of i. unsure has the credentials that agree with i as far as the records allow a
// comparison.
func (u *Users) Same(i keydir.Issued) (same, unsure []keydir.Issued) {
	own := u.identityOf(i)
	for _, g := range sorted.Values(u.groups) {
		other := g.identities[0] // stands for the whole group
		if other.Profile != own.Profile {
			continue
		}
		bothNamed := own.Name != "" && other.Name != "" // users of a policy may have equal tags, so their names must agree too
		if slices.Equal(own.tags, other.tags) {
			same = append(same, g.with(own, own.tags, bothNamed)...)
			continue
		}
		if own.Contract != "" && own.Contract == other.Contract { // the tags differ by an optional parameter, and so do the users
			continue
		}
		shared := other.knows(own.tags)
		certain := len(shared) > 0 && len(shared) == len(own.tags) && !u.mayHaveOmitted(own, other.tags)
		if len(shared) == 0 {
			shared = own.knows(other.tags)
		}
		if len(shared) == 0 {
			continue
		}
		found := g.with(own, shared, bothNamed && isListed(other.Issued))
		if certain {
			same = append(same, found...)
		} else {
			unsure = append(unsure, found...)
		}
	}
	return same, unsure
}

// knows returns the tags for which id has a value.
func (id identity) knows(tags []string) []string {
	return slice.Filter(tags, func(name string) bool { return id.values[name] != "" })
}

// Replaced reports whether the index has a credential of the user of i, in the same account.
func (u *Users) Replaced(i keydir.Issued) bool {
	same, _ := u.Same(i)
	return slices.ContainsFunc(same, func(other keydir.Issued) bool { return other.Account == i.Account })
}

// with returns the group's credentials that have the values of id for some tags. With byName they must also have a name of id.
func (g *group) with(id identity, tags []string, byName bool) []keydir.Issued {
	keysOf := func(of identity, names func(keydir.Issued) []string) []string {
		values := of.valuesOf(tags)
		if !byName {
			return []string{values}
		}
		return slice.Map(names(of.Issued), func(name string) string { return values + name })
	}
	question := fmt.Sprint(tags, byName)
	if g.indexes[question] == nil {
		g.indexes[question] = map[string][]int{}
		for at, member := range g.identities {
			for _, key := range keysOf(member, ownNames) {
				g.indexes[question][key] = append(g.indexes[question][key], at)
			}
		}
	}
	found := slice.Map(keysOf(id, matchingNames), func(key string) []int { return g.indexes[question][key] })
	return slice.Map(sorted.Set(found...), func(at int) keydir.Issued { return g.identities[at].Issued })
}

// ownNames returns the keys under which a user of a policy is indexed.
func ownNames(i keydir.Issued) []string { return withValues(i, "name "+i.Name, "alias "+i.Alias) }

// matchingNames returns the keys of the same user. Two listed users may share an alias, so an alias matches only a name.
func matchingNames(i keydir.Issued) []string {
	return withValues(i, "name "+i.Name, "alias "+i.Name, "name "+i.Alias)
}

// withValues adds the parameters of a minted user to its keys. They stay the same if a new order of the parameters changes the name.
func withValues(i keydir.Issued, keys ...string) []string {
	if i.Values == nil {
		return keys
	}
	return append(keys, fmt.Sprintf("%#v", i.Values))
}

// mayHaveOmitted reports whether one of the tags is an optional parameter that id has no value for. Its absence may be what tells two
// users apart.
func (u *Users) mayHaveOmitted(id identity, tags []string) bool {
	params := cmp.Or(u.contract.Profiles[id.Profile], &contract.Profile{}).Params
	return slices.ContainsFunc(params, func(p *contract.Param) bool {
		return p.Optional && slices.Contains(tags, p.Name) && id.values[p.Name] == ""
	})
}

// isListed reports whether apply has issued a credential for a user that a policy lists. Such a user keeps its name when its values change.
func isListed(i keydir.Issued) bool { return i.Name != "" && i.Values == nil }

// Anonymous reports whether a credential has no tag that tells its user from the others of its profile.
func (u *Users) Anonymous(i keydir.Issued) bool {
	return i.Name == "" && len(u.identityOf(i).tags) == 0
}

// tagsWithout returns a credential's tags without the contract's tag and those with the given prefixes.
func tagsWithout(i keydir.Issued, prefixes ...string) []string {
	if contract.EndsInTag(i.Tags) {
		i.Tags = i.Tags[:len(i.Tags)-1]
	}
	return slices.DeleteFunc(slices.Clone(i.Tags), func(tag string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(tag, p) })
	})
}
