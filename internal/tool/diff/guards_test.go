package diff

import (
	"maps"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/matrix"
)

// guarded has a declaration of each type.
const guarded = `
-- contract.yaml --
contract: shop
subjects: {P: "shop.{space}"}
accounts: [front, back]
grammars:
  user: {token: "[a-z]+", max: 16}
records:
  aim: {one-of: {none: {}, other: {to: user}}}
variants:
  aim: {none: [], other: ["{to}"]}
kinds:
  debt: {key: "debt.{user}"}
settings:
  mode: {default: local, values: {local: {retain: long}}}
residuals:
  RISK: {who: a clerk, can: look, bound: one stream, cite: "§1", covers: [A018]}
waivers: [{code: S001, about: buyer, reason: not now, until: 2027-01-31}]
lifecycles:
  member: {profile: buyer, by: clerk, removed-by: clerk, durables: [{consumer: own}]}
-- resources.yaml --
streams:
  ORDERS: {subjects: ["{P}.order.>"], owners: {write: [buyer], read: [clerk]}}
  #SPARE: {subjects: ["{P}.spare"]}
families:
  alarms: {subjects: ["{P}.alarm.fire"], write: [clerk]}
consumers:
  own: {name: "own_{user}", stream: ORDERS, filter: "{P}.order.{user}", ack: explicit}
-- profiles/all.yaml --
buyer: {params: {user: user}, tags: [user]}
clerk: {trust: single-purpose}
#guest: {lifetime: 1h}
-- rows.yaml --
- {id: ORDER, profile: buyer, publish: "{P}.order.{user}"}
- {id: DENY, profile: buyer, publish: "{P}.order.root", effect: deny}
- {id: WAIVED, profile: clerk, publish: "{P}.old", waivers: [{code: S002, reason: soon, until: 2027-01-31}]}
#row
-- invariants.yaml --
- {code: S001, kind: confined, profiles: [buyer], within: ["{P}.order.{user}", "{P}.news"], severity: error}
- {code: S002, kind: never, family: "{P}.vault", severity: error}
-- rules/keep.rego --
# METADATA
# custom: {severity: error}
package shop.keep

# Nothing yet.
findings := set()
#file
` + guardedFixtures

const guardedFixtures = `-- fixtures.yaml --
epoch: "2026-01-01"
credentials: [{name: buyer, profile: buyer, params: {user: {longest: a}}}]
payloads: [{name: note, json: {v: 1}}]
`

func versionOf(t *testing.T, archive string) *Version {
	t.Helper()
	files := fstest.MapFS{}
	for _, f := range txtar.Parse([]byte(archive)).Files {
		files["shop/"+f.Name] = &fstest.MapFile{Data: f.Data}
	}
	c, err := matrix.Load(files, "shop")
	if err != nil {
		t.Fatal(err)
	}
	return &Version{Contract: c, dir: "shop"}
}

// wantWeaker checks what Guards says from a to b, and from b to a.
func wantWeaker(t *testing.T, a, b *Version, forth, back string) {
	t.Helper()
	says := func(old, next *Version) string {
		return strings.Join(slice.Map(Guards(old, next), func(c GuardChange) string { return c.What }), "; ")
	}
	if diff := cmp.Diff([]string{forth, back}, []string{says(a, b), says(b, a)}); diff != "" {
		t.Errorf("forth and back (-want +got):\n%s", diff)
	}
}

// TestGuards has the changes that are more than another value of one field.
func TestGuards(t *testing.T) {
	const (
		row     = "- {id: NEW, profile: clerk, publish: news"
		changed = "is changed, and may find less"
		adds    = "is new, and adds to a package or to data that other rules use"
	)
	base := versionOf(t, guarded)
	for name, e := range map[string]edit{
		"title":          {"S002, kind", "S002, title: locked, cite: why, kind", "", ""},
		"longer grammar": {"max: 16", "max: 17", "admits more values", ""},
		"wider grammar":  {"[a-z]+", "[a-z_]+", "admits more values, such as _", ""},
		"same grammar":   {"[a-z]+", "[a-z][a-z]*", "", ""},
		"store":          {"#SPARE", "SPARE", "is new", "is removed"},
		"profile":        {"#guest", "guest", "is new: untrusted, in account front", ""},
		"invariant":      {"- {code: S002", "#", "is removed", ""},
		"waiver":         {"\nwaivers:", "\n#", "", "is new: not now"},
		"owners":         {", owners: {write: [buyer], read: [clerk]}", "", "is removed", "is new: written by [buyer], otherwise used by [clerk]"},
		"wider family":   {"alarm.fire", "alarm.>", "now gives its owners {P}.alarm.>", "no longer guards {P}.alarm.>"},
		"unbounded owner": {`["{P}.order.{user}", `, "[", "no longer limits what the owners allow: buyer to write on ORDERS",
			"now allows {P}.order.{user}"},
		"fixtures":          {guardedFixtures, "", "no longer has fixtures", ""},
		"fixture":           {"credentials:", "#", "is removed", ""},
		"payload":           {"payloads:", "#", "is removed", ""},
		"row":               {"#row", row + "}", "", ""},
		"deny":              {"- {id: DENY", "#", "no longer denies as it did", ""},
		"conditional deny":  {"effect: deny", "effect: deny, when: {user: ann}", "no longer denies as it did", ""},
		"renamed row":       {"id: ORDER,", "id: BUY,", "", ""},
		"waived for more":   {"WAIVED, profile: clerk", "WAIVED, profile: [clerk, buyer]", "is changed under a waiver", ""},
		"exception":         {"#row", row + ", exception: wide}", "is new or changed, and has the exception wide", ""},
		"residual":          {"#row", row + ", residuals: [RISK]}", "is new, and accepts [A018] by the residual RISK", ""},
		"export":            {"#row", "- {id: OUT, share: {type: stream, subject: a, from: front, to: [back]}}", "exports a from account front", ""},
		"waived row":        {"{P}.old", "{P}.>", "is changed under a waiver", ""},
		"rule":              {"set()", "{1}", changed, changed},
		"rule's severity":   {"{severity: error}", "{severity: note}", changed, changed},
		"rule's comment":    {"Nothing yet", "Later", "", ""},
		"rule's test":       {"#file", "-- rules/keep_test.rego --\npackage shop.keep_test", "", "is removed"},
		"nested package":    {"#file", "-- rules/more.rego --\npackage shop.keep.findings", adds, "is removed"},
		"rule of its own":   {"#file", "-- rules/more.rego --\npackage shop.more", "", "is removed"},
		"rule in a package": {"#file", "-- rules/more.rego --\npackage shop.keep", adds, "is removed"},
	} {
		t.Run(name, func(t *testing.T) {
			if n := strings.Count(guarded, e.old); n != 1 {
				t.Fatalf("%q occurs %d times, want once", e.old, n)
			}
			wantWeaker(t, base, versionOf(t, strings.Replace(guarded, e.old, e.next, 1)), e.forth, e.back)
		})
	}
}

// In a strict contract, a profile without a confined invariant has only what it owns. So its first one allows more.
func TestFirstConfinement(t *testing.T) {
	for strict, want := range map[bool]string{false: "", true: "now says what buyer may have besides what the owners allow"} {
		old, next := versionOf(t, strings.Replace(guarded, "- {code: S001, kind", "#", 1)), versionOf(t, guarded)
		old.Strict, next.Strict = strict, strict
		wantWeaker(t, old, next, want, "is removed")
	}
}

// The package of an old rule is found however its file begins or ends.
func TestRuleFileBoundaries(t *testing.T) {
	const adds = "is new, and adds to a package or to data that other rules use"
	for name, tt := range map[string]struct{ first, second string }{
		"plain":            {"package shop.a\n", "package shop.b\n"},
		"no final newline": {"package shop.a", "package shop.b"},
		"byte order mark":  {"\ufeffpackage shop.a\n", "\ufeffpackage shop.b\n"},
	} {
		for added, want := range map[string]string{"shop.a.findings": adds, "shop.b.findings": adds, "shop.c": ""} {
			t.Run(name+"/"+added, func(t *testing.T) {
				old := versionOf(t, guarded)
				old.Rules = map[string]string{"shop/rules/a.rego": tt.first, "shop/rules/b.rego": tt.second}
				next := versionOf(t, guarded)
				next.Rules = maps.Clone(old.Rules)
				next.Rules["shop/rules/c.rego"] = "package " + added + "\n"
				wantWeaker(t, old, next, want, "is removed")
			})
		}
	}
}
