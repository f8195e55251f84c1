package minted

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// ID identifies one credential.
func ID(i keydir.Issued) string { return fmt.Sprint(i.User, i.Issuer, i.IssuedAt) }

// commonTags are the tags that all users of a profile share.
var commonTags = []string{"profile", "space"}

const anyName = false // for byName of [group.withValues]: the users' names need not agree

// Users finds the credentials that belong to the same user. A user is a profile with the values of its tags. The tags of a profile can
// change between two credentials, so the recorded parameters stand in for a tag that a credential lacks.
type Users struct {
	contract *contract.Contract
	ignored  []string          // tags that may differ between two credentials of one user
	groups   map[string]*group // by [identity.form]
	replaced map[string]bool   // the results of [Users.Replaced], by account and [identity.key]
}

// UsersOf indexes credentials. It ignores the tag "credential", which has the user's key. Two activations of one principal (the tag "uid"),
// or two processes of one endpoint (the tag "instance"), count as different users.
func UsersOf(c *contract.Contract, records []keydir.Issued) *Users {
	return index(c, records, "credential")
}

// HoldersOf is like [UsersOf], but a new activation or instance counts as the same user. It tells whether a credential has been replaced.
func HoldersOf(c *contract.Contract, records []keydir.Issued) *Users {
	return index(c, records, "credential", "uid", "instance")
}

func index(c *contract.Contract, records []keydir.Issued, ignored ...string) *Users {
	u := &Users{contract: c, ignored: append(ignored, commonTags...), groups: map[string]*group{}, replaced: map[string]bool{}}
	for _, i := range records {
		id := identityOf(i, u.ignored)
		form := id.form()
		if u.groups[form] == nil {
			u.groups[form] = &group{indexes: map[string]map[string][]int{}}
		}
		u.groups[form].identities = append(u.groups[form].identities, id)
	}
	return u
}

// Same returns the indexed credentials of the users of some credentials. unsure has the credentials that agree with one of them as far as
// the records allow a comparison.
func (u *Users) Same(creds ...keydir.Issued) (same, unsure []keydir.Issued) {
	asked := map[string]bool{}
	for _, i := range creds {
		own := identityOf(i, u.ignored)
		key := own.key()
		if asked[key] { // a user may have thousands of credentials
			continue
		}
		asked[key] = true
		for _, g := range sorted.Values(u.groups) {
			if found, certain := u.match(own, g); certain {
				same = append(same, found...)
			} else {
				unsure = append(unsure, found...)
			}
		}
	}
	return same, unsure
}

// match returns the credentials of a group that agree with own, and whether they certainly belong to the same user. It compares their fields:
// the tags, or the parameters of a user without tags.
func (u *Users) match(own identity, g *group) (found []keydir.Issued, certain bool) {
	other := g.identities[0] // stands for the whole group
	if other.Profile != own.Profile {
		return u.underFormerProfile(own, g), false
	}
	bothNamed := own.Name != "" && other.Name != "" // users of a policy may have equal tags, so their names must agree too
	ownFields := own.fields()
	otherFields := other.fields()
	if bothNamed {
		ownFields, otherFields = own.tags, other.tags
	}
	if slices.Equal(ownFields, otherFields) {
		return g.withValues(own, ownFields, bothNamed), true
	}
	if sameVersion := own.Contract != "" && own.Contract == other.Contract; sameVersion { // then an optional parameter tells the users apart
		return nil, false
	}
	return u.matchAcrossVersions(own, ownFields, g, otherFields)
}

// matchAcrossVersions is [Users.match] for a profile whose fields have changed. It compares the values that both records have. A match is
// certain only if that covers every field of own, because two users may differ in any one of them.
func (u *Users) matchAcrossVersions(own identity, ownFields []string, g *group, otherFields []string) (found []keydir.Issued, certain bool) {
	other := g.identities[0]
	byName := own.Name != "" && IsListed(other.Issued)
	if shared := other.knows(ownFields); len(shared) > 0 {
		coversOwn := len(shared) == len(ownFields)
		return g.withValues(own, shared, byName), coversOwn && !u.mayHaveOmitted(own, otherFields)
	}
	if shared := own.knows(otherFields); len(shared) > 0 {
		return g.withValues(own, shared, byName), false
	}
	neitherHasTags := len(own.tags)+len(other.tags) == 0
	oneLacksValues := len(own.values) == 0 || len(other.values) == 0 // releases before 0.4 did not record the parameters
	if neitherHasTags && oneLacksValues {
		ownIsWholeProfile := len(own.values) == 0 // nothing narrows own to one user
		return g.withValues(own, nil, anyName), ownIsWholeProfile
	}
	return g.withRenamedValue(own), false // a parameter may have been renamed
}

// underFormerProfile returns the credentials of a group that agree with own, if the contract has lost one of the two profiles. That
// profile may have been renamed. A policy states its renames, so apply has updated its records.
func (u *Users) underFormerProfile(own identity, g *group) []keydir.Issued {
	other := g.identities[0] // stands for the whole group
	oneIsLost := (u.contract.Profiles[own.Profile] == nil) != (u.contract.Profiles[other.Profile] == nil)
	if !oneIsLost || u.contract.Policy {
		return nil
	}
	shared := other.knows(own.fields())
	if bothAnonymous := len(own.values)+len(other.values) == 0; len(shared) > 0 || bothAnonymous {
		return g.withValues(own, shared, anyName)
	}
	return g.withRenamedValue(own) // a parameter may have been renamed too
}

// Replaced reports whether the index has a credential of the user of i, in the same account.
func (u *Users) Replaced(i keydir.Issued) bool {
	key := i.Account + identityOf(i, u.ignored).key()
	if _, known := u.replaced[key]; !known {
		same, _ := u.Same(i)
		u.replaced[key] = slices.ContainsFunc(same, func(other keydir.Issued) bool { return other.Account == i.Account })
	}
	return u.replaced[key]
}

// mayHaveOmitted reports whether one of the tags is an optional parameter that id has no value for. Its absence may be what tells two
// users apart.
func (u *Users) mayHaveOmitted(id identity, tags []string) bool {
	params := cmp.Or(u.contract.Profiles[id.Profile], &contract.Profile{}).Params
	return slices.ContainsFunc(params, func(p *contract.Param) bool {
		return p.Optional && slices.Contains(tags, p.Name) && id.values[p.Name] == ""
	})
}

// Anonymous reports whether a record has nothing that tells its user from the others of its profile.
func (u *Users) Anonymous(i keydir.Issued) bool {
	return i.Name == "" && len(identityOf(i, u.ignored).values) == 0
}

// IsListed reports whether apply has issued a credential for a user that a policy lists. Such a user keeps its name when its values change.
// Only mint records the parameters, because those of a listed user stand in the policy.
func IsListed(i keydir.Issued) bool { return i.Name != "" && i.Values == nil }

// tagsWithout returns a credential's tags without the contract's tag and those with the given prefixes.
func tagsWithout(i keydir.Issued, prefixes ...string) []string {
	if contract.EndsInTag(i.Tags) {
		i.Tags = i.Tags[:len(i.Tags)-1]
	}
	return slices.DeleteFunc(slices.Clone(i.Tags), func(tag string) bool {
		return slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(tag, p) })
	})
}
