package minted

import (
	"cmp"
	"fmt"
	"reflect"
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
	byValues   map[string]map[string][]keydir.Issued // by the names of some tags, and then by their values; filled on demand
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
		g := cmp.Or(u.groups[id.form()], &group{byValues: map[string]map[string][]keydir.Issued{}})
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

func (id identity) form() string {
	return fmt.Sprint(id.Profile, id.Contract, id.tags, sorted.Keys(id.values))
}

func (id identity) valuesOf(names []string) string {
	return fmt.Sprintf("%q", slice.Map(names, func(name string) string { return id.values[name] }))
}

// Same returns the indexed credentials of the user of i. unsure has those that agree with i as far as the records allow a comparison.
func (u *Users) Same(i keydir.Issued) (same, unsure []keydir.Issued) {
	own := u.identityOf(i)
	for _, g := range sorted.Values(u.groups) {
		other := g.identities[0]
		if other.Profile != own.Profile {
			continue
		}
		if slices.Equal(own.tags, other.tags) {
			same = append(same, slice.Filter(g.with(own, own.tags), func(c keydir.Issued) bool { return sameName(c, i) })...)
			continue
		}
		if own.Contract != "" && own.Contract == other.Contract { // the tags differ by an optional parameter, and so do the users
			continue
		}
		shared := slice.Filter(own.tags, func(name string) bool { return other.values[name] != "" })
		if len(shared) == 0 {
			continue
		}
		found := slice.Filter(g.with(own, shared), func(c keydir.Issued) bool { return !isListed(c) || sameName(c, i) })
		if len(shared) == len(own.tags) && !u.mayHaveOmitted(own, other.tags) {
			same = append(same, found...)
		} else {
			unsure = append(unsure, found...)
		}
	}
	return same, unsure
}

// Replaced reports whether the index has a credential of the user of i, in the same account.
func (u *Users) Replaced(i keydir.Issued) bool {
	same, _ := u.Same(i)
	return slices.ContainsFunc(same, func(other keydir.Issued) bool { return other.Account == i.Account })
}

// with returns the group's credentials that have the values of id for some tags.
func (g *group) with(id identity, tags []string) []keydir.Issued {
	names := fmt.Sprint(tags)
	if g.byValues[names] == nil {
		g.byValues[names] = map[string][]keydir.Issued{}
		for _, member := range g.identities {
			values := member.valuesOf(tags)
			g.byValues[names][values] = append(g.byValues[names][values], member.Issued)
		}
	}
	return g.byValues[names][id.valuesOf(tags)]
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

// sameName is false for two users of a policy that have different names, because users of one profile may have the same tags. A minted
// user also keeps its identity if only the order of its parameters, and so its name, has changed.
func sameName(a, b keydir.Issued) bool {
	unnamed := a.Name == "" || b.Name == ""
	sameValues := a.Values != nil && reflect.DeepEqual(a.Values, b.Values)
	return unnamed || sameValues || a.Name == b.Name || a.Name == b.Alias || a.Alias == b.Name
}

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
