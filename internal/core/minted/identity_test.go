package minted_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
)

// shop has the profiles of all these tests.
var shop = &contract.Contract{Profiles: map[string]*contract.Profile{
	"job": {Name: "job"},
	"web": {Name: "web", Params: []*contract.Param{{Name: "org"}, {Name: "team", Optional: true}, {Name: "uid"}, {Name: "user"}}},
}}

// cred describes a record. Its tags and values are lists such as "org:x user:ann".
type cred struct{ tags, values, version, name, alias, profile, account string }

func (c cred) record(key string) keydir.Issued {
	i := keydir.Issued{User: key, Account: c.account, Profile: "web", Name: c.name, Alias: c.alias, Contract: c.version}
	if c.profile != "" {
		i.Profile = c.profile
	}
	i.Tags = strings.Fields(c.tags)
	if !strings.Contains(c.tags, "profile:") {
		i.Tags = append([]string{"profile:" + i.Profile, "space:main"}, i.Tags...)
	}
	if c.values != "" {
		i.Values = map[string]any{}
	}
	for _, pair := range strings.Fields(c.values) {
		name, value, _ := strings.Cut(pair, ":")
		i.Values[name] = value
	}
	return i
}

// answer says what the indexes make of another credential.
type answer struct {
	User, Holder string // "same", "unsure" or ""
	Replaced     bool
}

func verdict(u *minted.Users, i keydir.Issued) string {
	same, unsure := u.Same(i)
	return strings.Repeat("same", len(same)) + strings.Repeat("unsure", len(unsure))
}

func TestSame(t *testing.T) {
	const ann = "org:x user:ann"
	same := answer{"same", "same", true}
	unsure := answer{"unsure", "unsure", false}
	for _, c := range []struct {
		name       string
		own, other cred
		want       answer
	}{
		{"equal tags", cred{tags: ann}, cred{tags: ann}, same},
		{"another value", cred{tags: ann}, cred{tags: "org:x user:bob"}, answer{}},
		{"another profile", cred{tags: ann}, cred{tags: ann, profile: "job"}, answer{}},
		{"a profile that is gone", cred{tags: ann}, cred{tags: ann, profile: "old"}, unsure},
		{"from a profile that is gone", cred{tags: ann, profile: "old"}, cred{tags: ann}, unsure},
		{"another user of a profile that is gone", cred{tags: ann}, cred{tags: "org:x user:bob", profile: "old"}, answer{}},
		{"a profile without parameters that is gone", cred{}, cred{profile: "old"}, unsure},
		{"a first tag", cred{values: ann, version: "1"}, cred{tags: "user:ann", values: ann, version: "2"}, same},
		{"another account", cred{tags: ann}, cred{tags: ann, account: "B"}, answer{"same", "same", false}},
		{"the tag of the contract", cred{tags: ann}, cred{tags: ann + " contract:shop"}, same},
		{"another credential id", cred{tags: "credential:1 " + ann}, cred{tags: "credential:2 " + ann}, same},
		{"another lifecycle", cred{tags: ann + " uid:1"}, cred{tags: ann + " uid:2"}, answer{"", "same", true}},
		{"another instance", cred{tags: ann + " instance:1"}, cred{tags: ann + " instance:2"}, answer{"", "same", true}},
		{"the other has one more tag", cred{tags: "user:ann"}, cred{tags: ann}, same},
		{"the other lacks a tag", cred{tags: ann}, cred{tags: "user:ann"}, unsure},
		{"a value stands in for the tag", cred{tags: ann}, cred{tags: "user:ann", values: ann}, same},
		{"the value in place of the tag differs", cred{tags: ann}, cred{tags: "user:ann", values: "org:y user:ann"}, answer{}},
		{"no value in common", cred{tags: "org:x"}, cred{tags: "user:ann"}, answer{}},
		{"a renamed tag", cred{tags: "login:ann"}, cred{tags: "user:ann"}, unsure},
		{"no tags, and equal values", cred{values: ann}, cred{values: ann}, same},
		{"no tags, and another value", cred{values: ann}, cred{values: "org:x user:bob"}, answer{}},
		{"no tags, and another value under another name", cred{values: "login:ann"}, cred{values: "user:bob"}, answer{}},
		{"no tags, and an optional value", cred{values: ann, version: "1"}, cred{values: ann + " team:red", version: "1"}, answer{}},
		{"an optional tag in one version", cred{tags: ann, version: "1"}, cred{tags: ann + " team:red", version: "1"}, answer{}},
		{"an optional tag in another version", cred{tags: ann, version: "1"}, cred{tags: ann + " team:red", version: "2"}, unsure},
		{"an optional value that became a tag", cred{tags: ann, values: ann + " team:red"}, cred{tags: ann + " team:red"}, same},
		{"listed users with equal tags", cred{tags: ann, name: "web.one"}, cred{tags: ann, name: "web.two"}, answer{}},
		{"a listed user and its alias", cred{tags: ann, name: "web.one", alias: "web.x.ann"}, cred{tags: ann, name: "web.x.ann"}, same},
		{"reordered parameters", cred{tags: ann, values: ann, name: "web.x.ann"}, cred{tags: ann, values: ann, name: "web.ann.x"}, same},
		{"a renamed profile", cred{tags: ann, name: "web.one"}, cred{tags: "profile:old " + ann, name: "web.one"}, same},
	} {
		t.Run(c.name, func(t *testing.T) {
			own := c.own.record("own")
			others := []keydir.Issued{c.other.record("other")}
			holders := minted.HoldersOf(shop, others)
			diff := cmp.Diff(c.want, answer{verdict(minted.UsersOf(shop, others), own), verdict(holders, own), holders.Replaced(own)})
			if diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// TestSameWithAValueInCommon has pairs of one user in which the other record knows none of the tags of the matched one.
func TestSameWithAValueInCommon(t *testing.T) {
	const ann = "org:x user:ann"
	for name, pair := range map[string][2]cred{
		"a replaced tag": {{tags: "org:x", values: ann}, {tags: "user:ann"}},
	} {
		t.Run(name, func(t *testing.T) {
			if verdict(minted.UsersOf(shop, []keydir.Issued{pair[1].record("other")}), pair[0].record("own")) == "" {
				t.Errorf("%+v finds %+v neither as the same user nor as unsure", pair[0], pair[1])
			}
		})
	}
}
