package minted

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

// TagOf returns the value of a credential's tag, or "".
func TagOf(i keydir.Issued, name string) string {
	for _, tag := range i.Tags {
		if value, ok := strings.CutPrefix(tag, name+":"); ok {
			return value
		}
	}
	return ""
}

// holderName returns a short name for a credential's user: the user's name, or else the principal, or else the profile.
func holderName(i keydir.Issued) string { return cmp.Or(i.Name, TagOf(i, "principal"), i.Profile) }

// HolderNames returns the distinct short names of the users of some credentials, sorted.
func HolderNames(all []keydir.Issued) []string { return sorted.Set(slice.Map(all, holderName)) }

// PrintedName returns the name under which cotalctl users lists a credential of a contract, such as "agent local.alice.UID". After the profile
// come the values of the tags, or those of the parameters if the credential has no tags.
func PrintedName(c *contract.Contract, i keydir.Issued) string {
	id := identityOf(i, commonTags)
	valueOf := func(name string) string { return TagOf(i, name) }
	if len(id.tags) == 0 {
		valueOf = func(name string) string { return id.values[name] }
	}
	values := slice.Filter(slice.Map(namingParams(c, id), valueOf), subject.IsToken)
	return strings.TrimSpace(i.Profile + " " + strings.Join(values, "."))
}

// namingParams returns the parameters whose values may make up a user's name, in their order. If the contract no longer has the profile, or has
// none of the parameters that name the credential, it takes them from the credential.
func namingParams(c *contract.Contract, id identity) (names []string) {
	profile := c.Profiles[id.Profile]
	stillKnown := func(param *contract.Param) bool { return slices.Contains(id.fields(), param.Name) }
	wasParam := func(name string) bool { return id.Values[name] != nil }
	allRenamed := profile != nil && slices.ContainsFunc(id.fields(), wasParam) && !slices.ContainsFunc(profile.Params, stillKnown)
	switch {
	case profile != nil && !allRenamed: // the profile's parameters, except those that default to the user's key
		for _, param := range profile.Params {
			if param.Default != contract.DefaultUserKey {
				names = append(names, param.Name)
			}
		}
	case len(id.tags) == 0: // the recorded parameters
		names = sorted.Keys(id.values)
	default: // the credential's tags, in the order in which they were minted
		for _, tag := range tagsWithout(id.Issued, "profile:", "space:", "credential:") {
			name, _, _ := strings.Cut(tag, ":")
			names = append(names, name)
		}
	}
	return names
}

// namedByProfile reports whether the profile's name finds a credential, because none of its tags is a parameter of that profile.
func namedByProfile(c *contract.Contract, i keydir.Issued) bool {
	params := cmp.Or(c.Profiles[i.Profile], &contract.Profile{}).Params
	return !slices.ContainsFunc(params, func(param *contract.Param) bool {
		return subject.IsToken(TagOf(i, param.Name)) && param.Default != contract.DefaultUserKey
	})
}

// NamesOf returns the names by which a credential of a contract can be found: the printed name, that name without the profile, and the values of
// single tags. One name joins all tag values as they were minted, so it still matches after parameters were renamed.
func NamesOf(c *contract.Contract, i keydir.Issued) []string {
	printed := PrintedName(c, i)
	_, values, _ := strings.Cut(printed, " ")
	var asMinted []string
	for _, tag := range tagsWithout(i, "profile:", "space:", "credential:") {
		_, value, _ := strings.Cut(tag, ":")
		asMinted = append(asMinted, value)
	}
	names := []string{printed, values, TagOf(i, "principal"), TagOf(i, "actor"), TagOf(i, "uid"), TagOf(i, "endpoint"), strings.Join(asMinted, ".")}
	if namedByProfile(c, i) {
		names = append(names, i.Profile)
	}
	return names
}

// Keys returns the distinct user keys of some credentials, sorted.
func Keys(creds []keydir.Issued) []string {
	return sorted.Set(slice.Map(creds, func(i keydir.Issued) string { return i.User }))
}

// Describe names a credential in a plan.
func Describe(i keydir.Issued) string {
	tags := tagsWithout(i, "profile:", "space:", "principal:") // the line already shows these
	if id := identityOf(i, commonTags); len(id.tags) == 0 {    // only the parameters tell the users apart
		for _, name := range sorted.Keys(id.values) {
			tags = append(tags, name+":"+textfmt.Printable(id.values[name]))
		}
	}
	until := "with no expiry,"
	if i.Expires != credential.Never {
		until = "until " + time.Unix(i.Expires, 0).UTC().Format(time.RFC3339) + ","
	}
	return strings.Join(append(append([]string{i.Profile}, tags...), "of user", i.User+",", until), " ")
}

// Logins describes credentials for the change log. It marks the newest credential of each listed user as Listed.
func Logins(s record.Loaded, records []keydir.Issued) []apply.Login {
	listed := listedUsers(s)
	return slice.Map(records, func(i keydir.Issued) apply.Login {
		login := NamedLogin(s.Contract, i)
		login.Listed = listed[i.Name] != nil && ID(listed[i.Name].Newest()) == ID(i)
		return login
	})
}

// RevokedListedUsers names the users whom the policy lists, but who were revoked by hand.
func RevokedListedUsers(s record.Loaded) []string {
	listed := listedUsers(s)
	return slice.Filter(sorted.Keys(listed), func(name string) bool { return listed[name].Revoked })
}

// listedUsers returns the users that the policy lists, or nil if users.json is unreadable, because logging must not make a change fail.
func listedUsers(s record.Loaded) map[string]*keydir.Member {
	listed, _ := s.Dir.Roster(s.Name)
	return cmp.Or(listed, &keydir.Roster{}).Users
}
