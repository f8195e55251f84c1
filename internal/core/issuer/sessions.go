package issuer

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// A server applies a login's permissions for as long as its connection lasts. So each login has a tag with the digests of its profile and its
// rule. The dot keeps it apart from the tags of parameters.
const versionTag = "login.version:"

// Tag returns that tag.
func Tag(profile, rule string) string { return versionTag + profile + "." + rule }

// VersionIn returns the value of that tag, or "".
func VersionIn(tags []string) string { return slice.After(tags, versionTag) }

// Sessions names the open logins among some connections that may have more than a new one would get. A login without a version counts only
// if its profile is in narrowed.
func (e Expected) Sessions(conns []census.Connection, narrowed []string) (found []Finding) {
	logins := slice.Filter(conns, func(c census.Connection) bool { return c.JWT == "" && !nkeys.IsValidPublicUserKey(c.User) })
	byProfile := slice.Group(logins, func(c census.Connection) string { return slice.After(c.Tags, "profile:") })
	delete(byProfile, "")
	harmless := sync.OnceValue(func() map[[2]string]bool { return e.harmless(sorted.Keys(byProfile)) })
	file := cmp.Or(e.Logins, &Logins{})
	rules := sorted.Values(file.ByRule)
	revokedNames := setOf(file.Revoked.Names)
	bySubject := slice.Group(file.Revoked.Identities, func(r Revocation) string { return r.Subject })
	for _, profile := range sorted.Keys(byProfile) {
		current := e.Digest(profile)
		names := map[string][]string{} // by what is said of them
		for _, c := range byProfile[profile] {
			name := textfmt.Printable(cmp.Or(c.User, c.Name, profile))
			version, rule, tagged := strings.Cut(VersionIn(c.Tags), ".")
			outdated := tagged && version != current && !harmless()[[2]string{profile, version}]
			who := IdentityIn(c.Tags)
			refuses := func(r Revocation) bool { return r.Is(who) && !r.Yields(c.Tags) }
			switch {
			case revokedNames[c.User] || slices.ContainsFunc(bySubject[who.Subject], refuses):
				found = slice.AppendNew(found, Finding{Kind: Down, Session: true, Object: profile, Text: name + " is revoked, and still connected",
					Hint: "cotalctl login revoke " + show.Word(name) + e.Reach})
			case outdated || !tagged && slices.Contains(narrowed, profile):
				names[keepsGrant] = append(names[keepsGrant], name)
			case tagged && e.Logins != nil && !slices.Contains(rules, rule):
				names[keepsRule] = append(names[keepsRule], name)
			}
		}
		for _, what := range sorted.Keys(names) {
			text := fmt.Sprintf("%s through the callout, of %s, %s until they expire or reconnect",
				textfmt.Count(len(names[what]), "connection"), apply.Names(sorted.Set(names[what])), what)
			found = append(found, Finding{Kind: Advice, Session: true, Object: profile, Text: text, Hint: "cotalctl login list shows all"})
		}
	}
	return found
}

const (
	keepsGrant = "will keep the earlier permissions"
	keepsRule  = "will keep what an earlier rule gave them"
)

// harmless returns the earlier versions of some profiles that give no more than the current ones, by profile and digest.
func (e Expected) harmless(profiles []string) map[[2]string]bool {
	found := map[[2]string]bool{}
	if e.Earlier == nil {
		return found
	}
	for _, old := range e.Earlier() {
		narrowed := Narrowed(old.Contract, e.Contract, e.Space, profiles)
		for _, profile := range profiles {
			found[[2]string{profile, old.Digest(profile)}] = !slices.Contains(narrowed, profile)
		}
	}
	return found
}
