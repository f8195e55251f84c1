package minted

import (
	"cmp"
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

// PrintedName returns the name under which cotalctl users lists a credential of a contract, such as "agent local.alice.UID".
func PrintedName(c *contract.Contract, i keydir.Issued) string {
	var values []string
	for _, param := range cmp.Or(c.Profiles[i.Profile], &contract.Profile{}).Params {
		if value := TagOf(i, param.Name); subject.IsToken(value) && param.Default != contract.DefaultUserKey {
			values = append(values, value)
		}
	}
	return strings.TrimSpace(i.Profile + " " + strings.Join(values, "."))
}

// NamesOf returns the names by which a credential of a contract can be found: the printed name, that name without the profile, and the values of
// single tags. The last name joins all tag values as they were minted, so it still matches after parameters were renamed.
func NamesOf(c *contract.Contract, i keydir.Issued) []string {
	printed := PrintedName(c, i)
	_, values, _ := strings.Cut(printed, " ")
	var asMinted []string
	for _, tag := range tagsWithout(i, "profile:", "space:", "credential:") {
		_, value, _ := strings.Cut(tag, ":")
		asMinted = append(asMinted, value)
	}
	return []string{printed, values, TagOf(i, "principal"), TagOf(i, "actor"), TagOf(i, "uid"), TagOf(i, "endpoint"), strings.Join(asMinted, ".")}
}

// Keys returns the distinct user keys of some credentials, sorted.
func Keys(creds []keydir.Issued) []string {
	return sorted.Set(slice.Map(creds, func(i keydir.Issued) string { return i.User }))
}

// Describe names a credential in a plan.
func Describe(i keydir.Issued) string {
	tags := tagsWithout(i, "profile:", "space:", "principal:") // the line already shows these
	until := "with no expiry,"
	if i.Expires != credential.Never {
		until = "until " + time.Unix(i.Expires, 0).UTC().Format(time.RFC3339) + ","
	}
	return strings.Join(append(append([]string{i.Profile + Untagged(i)}, tags...), "of user", i.User+",", until), " ")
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

// Untagged returns the parameters of a credential that has no tags to name its user, as in " (user=bob)". Otherwise it returns "".
func Untagged(i keydir.Issued) string {
	id := identityOf(i, []string{"profile", "space"})
	if len(id.tags) > 0 || len(id.values) == 0 {
		return ""
	}
	pairs := slice.Map(sorted.Keys(id.values), func(name string) string { return name + "=" + textfmt.Printable(id.values[name]) })
	return " (" + strings.Join(pairs, ", ") + ")"
}
