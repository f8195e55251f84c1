package matrix

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// ownersBase returns the contract of testdata/owners.txtar, in directory "c".
func ownersBase(testing.TB) fstest.MapFS {
	fsys := fstest.MapFS{}
	for _, f := range must.Get(txtar.ParseFile("testdata/owners.txtar")).Files {
		fsys["c/"+f.Name] = &fstest.MapFile{Data: f.Data}
	}
	return fsys
}

func loadOwners(t *testing.T, edits ...errorCase) *contract.Contract {
	t.Helper()
	fsys := ownersBase(t)
	for _, e := range edits {
		e.apply(t, fsys)
	}
	schemaAccepts(t, fsys, "owners")
	c, err := Load(fsys, "c")
	if err != nil {
		t.Fatal(render(err))
	}
	return c
}

func invariantNamed(t *testing.T, c *contract.Contract, code string) *contract.Invariant {
	t.Helper()
	inv := slice.Find(c.Invariants, func(inv *contract.Invariant) bool { return inv.Code == code })
	if inv == nil {
		t.Fatalf("the contract has no invariant %s", code)
	}
	return inv
}

func TestOwnersErrors(t *testing.T) { testErrors(t, ownersErrorsFile, ownersBase, 40) }

func TestOwners(t *testing.T) {
	type owners struct {
		Of, Subject, Cite string
		Line, Restricted  int
		Allowed           map[string]string
	}
	c, everyAction := loadOwners(t), len(contract.Verbs(contract.VerbAny))+2
	for code, want := range map[string]owners{
		"D101": {"GOODS", "goods.>", "§1", 8, everyAction, map[string]string{
			"write": "porter", "subscribe": "keeper", "stream.msg-get": "keeper", "stream.direct-get": "keeper",
			"consumer.create": "keeper", "consumer.delete": "keeper", "consumer.next": "keeper porter", "consumer.ack": "keeper porter",
			"consumer.info": "keeper viewer", "consumer.list": "viewer", "stream.info": "clerk keeper viewer",
			"stream.create": "clerk", "stream.update": "clerk", "stream.delete": "wrecker"}},
		"OWN-THEIRS": {"THEIRS", "theirs.>", "", 10, everyAction, map[string]string{
			"subscribe": "porter", "stream.info": "clerk viewer", "consumer.info": "viewer", "consumer.list": "viewer"}},
		"OWN-TOP-SHELF": {"topShelf", "$KV.topShelf.>", "§2", 14, everyAction, map[string]string{
			"write": "keeper", "stream.create": "clerk", "stream.info": "clerk", "stream.update": "scaler"}},
		"OWN-ALARMS":  {"alarms", "alarm.>", "§3", 16, 1, map[string]string{"write": "porter"}},
		"OWN-SECRETS": {"secrets", "secret.>", "", 17, 1, map[string]string{}},
	} {
		inv := invariantNamed(t, c, code)
		got := owners{inv.Of, inv.Families[0].Source, inv.Cite, inv.Pos.Line, len(inv.Owners), map[string]string{}}
		for action, profiles := range inv.Owners {
			if len(profiles) > 0 {
				got.Allowed[action] = strings.Join(profiles, " ")
			}
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", code, diff)
		}
	}
	if contract.OwnersOf(c, "LOOSE") != nil || contract.OwnersOf(c, "GOODS") == nil {
		t.Error("GOODS must have owners, and LOOSE none")
	}
}

// A duty that a row gives to the wrong profile must not make that profile an owner.
func TestOwnersIgnoreRows(t *testing.T) {
	edited := loadOwners(t, errorCase{file: "rows.yaml", old: "profile: clerk", new: "profile: [clerk, porter]"})
	if diff := cmp.Diff(contract.OwnersOf(loadOwners(t), "GOODS").Owners, contract.OwnersOf(edited, "GOODS").Owners); diff != "" {
		t.Errorf("owners (-before +after):\n%s", diff)
	}
}

func TestRowsOfDutiesAndProfiles(t *testing.T) {
	got := map[string]string{}
	for _, row := range loadOwners(t).Rows {
		words := slices.Concat(row.Profiles, row.Op.Verbs, []string{row.Op.Subject.Source, row.Op.Resource})
		for _, each := range row.Each {
			words = append(words, slice.Map(each.Literals, func(l contract.Literal) string { return l.Resource })...)
		}
		got[row.ID] = fmt.Sprintf("%s:%d %s", row.Pos.File, row.Pos.Line, strings.Fields(strings.Join(words, " ")))
	}
	delete(got, "KEEP")
	want := map[string]string{
		"MAKE-GOODS":        "c/rows.yaml:1 [clerk create info update GOODS]",
		"MAKE-THEIRS":       "c/rows.yaml:1 [clerk info THEIRS]",
		"MAKE-TOP-SHELF":    "c/rows.yaml:1 [clerk create info topShelf]",
		"DROP-GOODS":        "c/rows.yaml:2 [wrecker delete GOODS]",
		"SEE-STREAM":        "c/rows.yaml:3 [viewer STREAM.INFO.{s.name} GOODS THEIRS]",
		"SEE-CONSUMER-LIST": "c/rows.yaml:3 [viewer CONSUMER.LIST.{s.name} GOODS THEIRS]",
		"SEE-CONSUMER":      "c/rows.yaml:3 [viewer CONSUMER.INFO.{s.name}.> GOODS THEIRS]",
		"SCALE-STORE":       "c/rows.yaml:4 [scaler STREAM.UPDATE.{s.name} topShelf]",
		"BRING":             "c/profiles/all.yaml:4 [porter goods.{user}]",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("rows (-want +got):\n%s", diff)
	}
}

func TestSelectors(t *testing.T) {
	for _, tt := range []struct{ on, profiles, want string }{
		{"{closed: true}", "{trust: untrusted}", "[topShelf] [porter]"},
		{"{closed: false}", "{trust: provisioning, except: [clerk]}", "[GOODS LOOSE THEIRS] [scaler wrecker]"},
		{"{account: back}", "{account: back}", "[topShelf] [keeper]"},
		{"{account: front, closed: true}", "{account: front, trust: single-purpose}", "[topShelf] [keeper viewer]"},
		{"[{closed: true}, GOODS, topShelf]", "[{account: back}, {trust: untrusted}]", "[GOODS topShelf] [keeper porter]"},
		{"{except: [GOODS, LOOSE]}", "[viewer]", "[THEIRS topShelf] [viewer]"},
	} {
		c := loadOwners(t, errorCase{file: "invariants.yaml", old: "{closed: true}, profiles: {trust: untrusted}", new: tt.on + ", profiles: " + tt.profiles})
		inv := invariantNamed(t, c, "D201")
		if diff := cmp.Diff(tt.want, fmt.Sprint(inv.On, inv.Profiles)); diff != "" {
			t.Errorf("%s and %s (-want +got):\n%s", tt.on, tt.profiles, diff)
		}
	}
}

func TestKeysOfGuards(t *testing.T) {
	c := loadOwners(t)
	for name, tt := range map[string]struct{ got, want []string }{
		"default protect of a stream": {c.Resources["GOODS"].Protect, []string{"deny_delete"}},
		"default protect of a bucket": {c.Resources["topShelf"].Protect, []string{"deny_delete"}},
		"own protect":                 {c.Resources["LOOSE"].Protect, []string{"deny_purge"}},
		"was of owners":               {invariantNamed(t, c, "D101").Was, []string{"D001", "D002"}},
		"was of an invariant":         {invariantNamed(t, c, "D201").Was, []string{"D003"}},
		"succeeds":                    {c.Succeeds, []string{"depot-v1"}},
		"table":                       {c.Table, []string{"§2", "§1"}},
		"rules":                       {sorted.Keys(c.Rules), []string{"c/rules/deep/data.json", "c/rules/deep/two_test.rego", "c/rules/one.rego"}},
		"accepted": {slice.Map(c.Accepted, func(w *contract.Waiver) string { return w.Code + " " + w.Reason }),
			[]string{"D101@0123456789 porters pull", "PULL@abcdef0123 porters pull"}},
	} {
		if diff := cmp.Diff(tt.want, tt.got); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestAcceptedMayHaveOnlyComments(t *testing.T) {
	c, err := Load(errorCase{file: "accepted.yaml", old: "- ", new: "# "}.apply(t, ownersBase(t)), "c")
	if err != nil || len(c.Accepted) > 0 {
		t.Errorf("got the error %v, or an accepted change", err)
	}
}

func TestDerivedFixtureParams(t *testing.T) {
	type params = map[string]any
	got := slice.Map(loadOwners(t).Fixtures.Credentials, func(f *contract.Fixture) contract.Fixture {
		return contract.Fixture{Params: f.Params, Longest: f.Longest, Fill: f.Fill}
	})
	longest, fill := []string{"user"}, map[string]int{"friends.1": 7}
	want := []contract.Fixture{
		{Params: params{"user": "abbbbbbb", "friends": []any{"x", "c"}}, Longest: longest, Fill: fill},
		{Params: params{"user": "abbbbbbb", "friends": []any{}}, Longest: longest},
		{Params: params{"user": "a", "friends": []any{"x", "c"}}, Fill: fill},
	}
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("fixtures (-want +got):\n%s", diff)
	}
}
