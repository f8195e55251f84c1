package minted

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// identity is what a record says about its user.
type identity struct {
	keydir.Issued
	tags   []string          // the names of its tags, sorted
	values map[string]string // of the tags, and of the parameters that could be tags
}

// identityOf leaves out the ignored tags and parameters.
func identityOf(i keydir.Issued, ignored []string) identity {
	id := identity{Issued: i, values: map[string]string{}}
	if i.Name == "" { // apply renames a profile in the named records, but not in their tags
		id.Profile = cmp.Or(TagOf(i, "profile"), i.Profile) // the record of a connected user has no profile of its own
	}
	for name, value := range i.Values {
		if text, isText := value.(string); isText && !slices.Contains(ignored, name) {
			id.values[name] = text
		}
	}
	for _, tag := range tagsWithout(i) {
		if name, value, _ := strings.Cut(tag, ":"); !slices.Contains(ignored, name) {
			id.tags = append(id.tags, name)
			id.values[name] = value
		}
	}
	slices.Sort(id.tags)
	return id
}

// form returns what two identities must share to be compared with a third in the same way.
func (id identity) form() string {
	return fmt.Sprint(id.Profile, id.Contract, id.tags, sorted.Keys(id.values), id.Name != "", IsListed(id.Issued))
}

// key is equal for two identities that no comparison tells apart.
func (id identity) key() string {
	return fmt.Sprintf("%q %q %q", id.form(), id.values, ownNames(id.Issued))
}

// fields returns the names of the values that tell the user from others: its tags, or its parameters if it has no tags.
func (id identity) fields() []string {
	if len(id.tags) > 0 {
		return id.tags
	}
	return sorted.Keys(id.values)
}

// knows returns the tags for which id has a value.
func (id identity) knows(tags []string) []string {
	return slice.Filter(tags, func(name string) bool { return id.values[name] != "" })
}

// namesUnknownTo returns the names under which id has a value, and other has none.
func (id identity) namesUnknownTo(other identity) []string {
	return slice.Filter(sorted.Keys(id.values), func(name string) bool { return other.values[name] == "" })
}

func (id identity) valuesOf(names []string) []string {
	return slice.Map(names, func(name string) string { return id.values[name] })
}

// group is the credentials whose identities have the same form, so that the same values can be compared for all of them.
type group struct {
	identities []identity
	indexes    map[string]map[string][]int // positions in identities, by the name of an index and then by key; filled on demand
}

// lookUp returns the credentials that an index has under one of the wanted keys. keysOf gives the keys of a member of the group.
func (g *group) lookUp(index string, keysOf func(identity) []string, wanted []string) []keydir.Issued {
	if g.indexes[index] == nil {
		g.indexes[index] = map[string][]int{}
		for at, member := range g.identities {
			for _, key := range keysOf(member) {
				g.indexes[index][key] = append(g.indexes[index][key], at)
			}
		}
	}
	found := slice.Map(wanted, func(key string) []int { return g.indexes[index][key] })
	return slice.Map(sorted.Set(found...), func(at int) keydir.Issued { return g.identities[at].Issued })
}

// withValues returns the credentials that have the values of id for some tags. With byName they must also have a name of id.
func (g *group) withValues(id identity, tags []string, byName bool) []keydir.Issued {
	keys := func(of identity, names func(keydir.Issued) []string) []string {
		values := fmt.Sprintf("%q", of.valuesOf(tags))
		if !byName {
			return []string{values}
		}
		return slice.Map(names(of.Issued), func(name string) string { return values + name })
	}
	return g.lookUp(fmt.Sprint(tags, byName), func(member identity) []string { return keys(member, ownNames) }, keys(id, matchingNames))
}

// withRenamedValue returns the credentials that have a value of id under another name. A value that both have under the same name, such as
// a team, says nothing here: it is none of their tags, so it tells no users apart.
func (g *group) withRenamedValue(id identity) []keydir.Issued {
	other := g.identities[0] // stands for the whole group
	newNames := other.namesUnknownTo(id)
	renamedValues := func(member identity) []string { return member.valuesOf(newNames) }
	return g.lookUp(fmt.Sprint("renamed", newNames), renamedValues, id.valuesOf(id.namesUnknownTo(other)))
}

// ownNames returns the keys under which a user of a policy is indexed.
func ownNames(i keydir.Issued) []string { return withParams(i, "name "+i.Name, "alias "+i.Alias) }

// matchingNames returns the keys of the same user. Two listed users may share an alias, so an alias matches only a name.
func matchingNames(i keydir.Issued) []string {
	return withParams(i, "name "+i.Name, "alias "+i.Name, "name "+i.Alias)
}

// withParams adds the parameters of a minted user to its keys. They stay the same if a new order of the parameters changes the name.
func withParams(i keydir.Issued, keys ...string) []string {
	if i.Values == nil {
		return keys
	}
	return append(keys, fmt.Sprintf("%#v", i.Values))
}
