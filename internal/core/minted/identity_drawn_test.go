package minted_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
	"github.com/cotalctl/cotalctl/internal/dev/test/tier"
)

var params = []string{"org", "team", "uid", "user"}

// person has the values of the parameters. They never change.
type person map[string]string

// pairs returns the person's values of some parameters, as a [cred] has them.
func (p person) pairs(names []string) string {
	return strings.Join(slice.Map(p.has(names), func(name string) string { return name + ":" + p[name] }), " ")
}

func (p person) has(names []string) []string {
	return slice.Filter(names, func(name string) bool { return p[name] != "" })
}

// name is the name that mint gives to the user of a policy.
func (p person) name() string {
	return "web." + strings.Join(sorted.Values(p), ".")
}

// drawn is a record with the truth about it.
type drawn struct {
	cred
	key     string
	of      person
	tagged  []string // the parameters in its tags
	known   []string // the parameters in its tags or its values
	renamed []string // the parameters that it has under their second name
}

// profileVersion is the profile at one time. Its lists have the first names of the parameters.
type profileVersion struct{ tags, renamed []string }

// pairs is [person.pairs] with the names that the parameters have in this version.
func (v profileVersion) pairs(p person, names []string) string {
	pairs := p.pairs(names)
	for _, name := range v.renamed {
		pairs = strings.Replace(pairs, name+":", name+"_id:", 1)
	}
	return pairs
}

// differing returns the parameters that are in only one of the lists.
func differing(one, other []string) []string {
	return slice.Filter(params, func(name string) bool { return slices.Contains(one, name) != slices.Contains(other, name) })
}

func drawPerson(t *rapid.T) person {
	p := person{}
	for _, name := range params {
		if name != "team" || rapid.Bool().Draw(t, "has a team") {
			p[name] = name + rapid.SampledFrom([]string{"1", "2"}).Draw(t, name)
		}
	}
	return p
}

// drawVersions draws the versions of the profile. Each adds or removes up to two tags, and may rename parameters with their tags. Some
// profiles never have a tag.
func drawVersions(t *rapid.T, most int) []profileVersion {
	tagged := rapid.IntRange(0, 2).Draw(t, "kind of profile") > 0
	var versions []profileVersion
	var v profileVersion
	mostChanges := len(params)
	for range 1 + rapid.IntRange(1, most).Draw(t, "changes") {
		if tagged {
			v.tags = differing(v.tags, rapid.SliceOfN(rapid.SampledFrom(params), 0, mostChanges).Draw(t, "tags"))
		}
		v.renamed = differing(v.renamed, rapid.SampledFrom([][]string{nil, nil, {"user"}, {"org", "user"}}).Draw(t, "renamed"))
		versions = append(versions, v)
		mostChanges = 2
	}
	return versions
}

func drawHistory(t *rapid.T) []drawn {
	size := 4
	if tier.Long {
		size = 16
	}
	people := rapid.SliceOfNDistinct(rapid.Custom(drawPerson), 1, size, person.name).Draw(t, "people")
	versions := drawVersions(t, size)
	policy := rapid.Bool().Draw(t, "policy")
	one := func(t *rapid.T) drawn {
		p := rapid.SampledFrom(people).Draw(t, "person")
		version := rapid.IntRange(0, len(versions)-1).Draw(t, "version")
		v := versions[version]
		d := drawn{of: p, tagged: p.has(v.tags), renamed: v.renamed}
		d.known = d.tagged
		d.tags = v.pairs(p, d.tagged) + rapid.SampledFrom([]string{"", " contract:shop"}).Draw(t, "last tag")
		d.account = rapid.SampledFrom([]string{"A", "B"}).Draw(t, "account")
		if policy && rapid.Bool().Draw(t, "listed") { // apply records neither values nor a version
			d.name = "listed-" + p.name()
			d.alias = p.name()
			return d
		}
		if policy {
			d.name = p.name()
		}
		if rapid.Bool().Draw(t, "with values") {
			d.values = v.pairs(p, params)
			d.known = p.has(params)
		}
		if rapid.Bool().Draw(t, "with version") {
			d.version = fmt.Sprint(version)
		}
		return d
	}
	history := rapid.SliceOfN(rapid.Custom(one), size, 8*size).Draw(t, "records")
	for i := range history {
		history[i].key = fmt.Sprint(i)
	}
	return history
}

// match is what an index says about one credential when it is asked for another.
type match struct {
	own, other drawn
	verdict    string   // "same", "unsure" or "apart"
	counted    []string // the parameters that tell users apart in this index
}

// common returns the counted parameters that are in both lists.
func (m match) common(one, other []string) []string {
	return slice.Filter(m.counted, func(name string) bool { return slices.Contains(one, name) && slices.Contains(other, name) })
}

func (m match) onePerson() bool { return maps.Equal(m.own.of, m.other.of) }

// renamed returns the parameters that the two records know under different names.
func (m match) renamed() []string {
	return m.common(m.common(m.own.known, m.other.known), differing(m.own.renamed, m.other.renamed))
}

// differIn reports whether the two people have other values for some of the counted parameters.
func (m match) differIn(names []string) bool {
	names = m.common(names, params)
	return m.own.of.pairs(names) != m.other.of.pairs(names)
}

// onlyValues reports whether both records have all their parameters, and no tag that counts.
func (m match) onlyValues() bool {
	return m.own.values != "" && m.other.values != "" && len(m.common(slices.Concat(m.own.tagged, m.other.tagged), params)) == 0
}

func matchesIn(t *rapid.T, history []drawn) (matches []match) {
	records := slice.Map(history, func(d drawn) keydir.Issued { return d.record(d.key) })
	index := minted.UsersOf(shop, records)
	counted := params
	if rapid.Bool().Draw(t, "holders") {
		index = minted.HoldersOf(shop, records)
		counted = []string{"org", "team", "user"}
	}
	for i, own := range history {
		same, unsure := index.Same(records[i])
		verdicts := map[string]string{}
		replaced := false
		for _, found := range same {
			verdicts[found.User] += "same"
			replaced = replaced || found.Account == own.account
		}
		for _, found := range unsure {
			verdicts[found.User] += "unsure"
		}
		if verdicts[own.key] != "same" || index.Replaced(records[i]) != replaced {
			t.Fatalf("%+v is not the same user as itself, or Replaced disagrees with Same", own.cred)
		}
		for _, other := range history {
			m := match{own, other, verdicts[other.key], counted}
			if m.verdict == "" {
				m.verdict = "apart"
			}
			if other.key != own.key {
				matches = append(matches, m)
			}
		}
	}
	return matches
}

// TestSameAgainstTruth draws people, and the credentials that they get while the tags and the parameters of their
// profile change. [matchesIn] holds Replaced to the verdict "same", so the rules cover it too.
func TestSameAgainstTruth(t *testing.T) {
	for _, rule := range []struct {
		name     string
		applies  func(match) bool
		allowed  []string
		mustShow []string
	}{
		{"one person, and the other record knows a tag", func(m match) bool {
			return m.onePerson() && len(m.common(m.own.tagged, m.other.known)) > 0
		}, []string{"same", "unsure"}, []string{"same", "unsure"}},
		{"one person, and the records share only other values", func(m match) bool {
			return m.onePerson() && len(m.common(m.own.tagged, m.other.known)) == 0 && len(m.common(m.own.known, m.other.known)) > 0
		}, []string{"same", "unsure"}, []string{"same"}},
		{"one person, and the records share only renamed values", func(m match) bool {
			return m.onePerson() && len(m.renamed()) > 0 && slices.Equal(m.renamed(), m.common(m.own.known, m.other.known))
		}, []string{"same", "unsure"}, []string{"unsure"}},
		{"the value of a tag differs", func(m match) bool {
			return m.differIn(m.own.tagged)
		}, []string{"unsure", "apart"}, []string{"unsure", "apart"}},
		{"no tags, and a value differs", func(m match) bool {
			return m.onlyValues() && m.differIn(differing(m.common(m.own.known, m.other.known), m.renamed()))
		}, []string{"apart"}, []string{"apart"}},
		{"no tags, and a renamed value differs", func(m match) bool {
			return m.onlyValues() && m.differIn(m.renamed())
		}, []string{"unsure", "apart"}, []string{"apart"}},
		{"no tags, and only one has the optional value", func(m match) bool {
			return m.onlyValues() && len(m.renamed()) == 0 && !slices.Equal(m.own.known, m.other.known)
		}, []string{"unsure", "apart"}, []string{"apart"}},
	} {
		t.Run(rule.name, func(t *testing.T) {
			count := map[string]int{}
			seeded.Check(t, func(t *rapid.T) {
				for _, m := range slice.Filter(matchesIn(t, drawHistory(t)), rule.applies) {
					count[m.verdict]++
					if !slices.Contains(rule.allowed, m.verdict) {
						t.Fatalf("got %s, want one of %v\nmatched %+v\nother   %+v", m.verdict, rule.allowed, m.own.cred, m.other.cred)
					}
				}
			})
			t.Log(count)
			for _, outcome := range rule.mustShow {
				if count[outcome] == 0 {
					t.Errorf("no case of %q", outcome)
				}
			}
		})
	}
}
