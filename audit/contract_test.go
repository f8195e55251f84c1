package audit_test

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/rogpeppe/go-internal/txtar"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/matrix"
)

// change replaces a text of testdata/depot.txtar.
type change struct{ old, new string }

func withRow(keys string) change { return change{"# row", "- {id: NEW, class: direct, " + keys + "}"} }

func withInvariant(code, keys string) change {
	return change{"# invariant", "- {code: " + code + ", severity: error, cite: x, " + keys + "}\n# invariant"}
}

func depot(t *testing.T, changes ...change) *contract.Contract {
	t.Helper()
	text := string(must.Get(os.ReadFile("testdata/depot.txtar")))
	for _, c := range changes {
		if !strings.Contains(text, c.old) {
			t.Fatalf("the contract lacks %q", c.old)
		}
		text = strings.ReplaceAll(text, c.old, c.new)
	}
	fsys := fstest.MapFS{}
	for _, f := range txtar.Parse([]byte(text)).Files {
		fsys["c/"+f.Name] = &fstest.MapFile{Data: f.Data}
	}
	c, err := matrix.Load(fsys, "c")
	Must(t, err)
	return c
}

func judgedDepot(t *testing.T, changes ...change) *audit.Report {
	t.Helper()
	return JudgedContract(t, audit.Config{Contract: depot(t, changes...), Now: time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)})
}

// wantOpen compares the findings whose codes match an expression, and that are not accepted, as "CODE SEVERITY SUBJECT [TOPOLOGY]; ...".
func wantOpen(t *testing.T, r *audit.Report, codes, want string) {
	t.Helper()
	var got []string
	match := regexp.MustCompile("^(" + codes + ")")
	for _, f := range r.Findings {
		if match.MatchString(f.Code) && f.Waived == nil && !f.Baselined {
			got = append(got, strings.TrimSpace(fmt.Sprintln(f.Code, f.Severity, f.Subject, f.Topology)))
		}
	}
	if diff := cmp.Diff(want, strings.Join(sorted.Set(got), "; ")); diff != "" {
		t.Errorf("findings (-want +got):\n%s", diff)
	}
}

var (
	unmetRow     = withRow(`profile: porter, publish: alarm.x, when: {user: ann, me: u-bob}`)
	unownedStore = change{"# stream", `MORE: {name: MORE, subjects: ["more.>"], cite: x}`}
	newConsumer  = change{"# consumers", `consumers: {tail: {name: tail, stream: GOODS, filter: "goods.>", ack: explicit, unique: one}}`}
)

func TestGaps(t *testing.T) {
	t.Parallel()
	stray := withRow("profile: porter, publish: stray")
	confined := withInvariant("D201", "kind: confined, profiles: [porter], within: [stray]")
	created := withRow("profile: clerk, stream: {stream: MORE, verbs: [create]}")
	writers := withInvariant("D201", `kind: exclusive-write, family: "more.>", by: [porter]`)
	holders := withInvariant("D202", "kind: verb-holders, verb: any, on: [MORE], by: [clerk]")
	tail := withRow("profile: keeper, consume: {durable: tail, verbs: [create]}")
	for name, tt := range map[string]struct {
		changes []change
		want    string
	}{
		"none":                       {nil, ""},
		"conditions that contradict": {[]change{unmetRow}, "A110 error porter"},
		"conditions that agree":      {[]change{unmetRow, {"u-bob", "u-ann"}}, ""},
		"unmet in another topology":  {[]change{unmetRow, {"when:", "topologies: [deep], when:"}}, "A110 error porter deep"},
		"a needless deny":            {[]change{withRow("profile: porter, publish: stray, effect: deny")}, ""},
		"a store without owners":     {[]change{unownedStore}, "A111 error MORE; A113 error MORE"},
		"a store with owners":        {[]change{unownedStore, {"cite: x", "cite: x, owners: {write: []}"}}, ""},
		"a store of somebody else":   {[]change{unownedStore, {"cite: x", "cite: x, manage: false"}}, "A111 error MORE"},
		"a store with a creator":     {[]change{unownedStore, created}, "A111 error MORE; A112 error clerk"},
		"a reserved store":           {[]change{unownedStore, writers, holders}, "A113 error MORE"},
		"only its writes reserved":   {[]change{unownedStore, writers}, "A111 error MORE; A113 error MORE"},
		"only its verbs reserved":    {[]change{unownedStore, holders}, "A111 error MORE; A113 error MORE"},
		"a stray permission":         {[]change{stray}, "A112 error porter"},
		"stray for one user":         {[]change{withRow("profile: porter, publish: stray, when: {user: root}")}, "A112 error porter"},
		"a confined permission":      {[]change{stray, confined}, ""},
		"confined by a warning":      {[]change{stray, confined, {"severity: error", "severity: warning"}}, "A112 error porter"},
		"confined the other way":     {[]change{withRow("profile: porter, subscribe: stray"), confined}, "A112 error porter"},
		"wider than what is owned":   {[]change{withRow(`profile: porter, publish: "*.x"`)}, "A112 error porter"},
		"no duty":                    {[]change{{"duty: provision", "stream: {stream: GOODS, verbs: [create]}"}}, "A113 error shelf"},
		"initial entries":            {[]change{{"name: shelf,", "name: shelf, initial: {a: {b: c}},"}}, "A113 error shelf"},
		"a consumer":                 {[]change{newConsumer}, "A113 error tail"},
		"a consumer with a creator":  {[]change{newConsumer, tail}, ""},
		"a creator of another name":  {[]change{newConsumer, tail, {"durable: tail", `stream: GOODS, name: head, filter: "goods.>"`}}, "A113 error tail"},
		"standing, made by a reader": {[]change{newConsumer, tail, {"unique:", "standing: true, unique:"}}, "A113 error tail"},
	} {
		t.Run(name, func(t *testing.T) {
			wantOpen(t, judgedDepot(t, tt.changes...), "A11[0-3]", tt.want)
			lenient := judgedDepot(t, append(tt.changes, change{"strict: true", ""})...)
			wantOpen(t, lenient, "A11[0-3]", strings.ReplaceAll(tt.want, "error", "note"))
		})
	}
}

func TestGapsOfAnOverlayAreNotes(t *testing.T) {
	t.Parallel()
	c, err := matrix.Load(fstest.MapFS{
		"c/contract.yaml":   {Data: []byte("{contract: acme, extends: cotal-v0.5}")},
		"c/resources.yaml":  {Data: []byte(`streams: {MORE: {name: MORE, subjects: ["more.>"], cite: x}}`)},
		"c/profiles/p.yaml": {Data: []byte("guest: {account: space, trust: untrusted, lifetime: 24h, params: {connId: {grammar: connId, default: user-key}}}")},
		"c/rows.yaml":       {Data: []byte("- {id: STRAY, class: direct, profile: guest, publish: stray}")},
	}, "c")
	Must(t, err)
	if !c.Strict {
		t.Fatal("the base is not strict")
	}
	wantOpen(t, JudgedContract(t, audit.Config{Contract: c, Topology: "split"}), "A11", "A111 note MORE; A112 note guest; A113 note MORE")
}

func TestCoverage(t *testing.T) {
	t.Parallel()
	for want, changes := range map[string][]change{
		"4 rows, 3 profiles, 2 stores and 0 consumers":               nil,
		"4 of 5 rows, 3 profiles, 2 of 3 stores and 0 of 1 consumer": {unmetRow, unownedStore, newConsumer},
		"5 rows, 2 of 3 profiles, 2 stores and 0 consumers":          {withRow("profile: porter, publish: stray, topologies: [deep]")},
		"5 rows (1 idle), 3 profiles, 2 stores and 0 consumers":      {withRow("share: {type: stream, subject: x, from: front, to: [back]}, topologies: [deep]")},
	} {
		if diff := cmp.Diff("Covered "+want+" in flat and deep, by 4 invariants and 0 rules.", judgedDepot(t, changes...).Coverage.String()); diff != "" {
			t.Errorf("last line (-want +got):\n%s", diff)
		}
	}
}

func TestOtherTopologies(t *testing.T) {
	t.Parallel()
	onlyDeep := []change{withRow("profile: keeper, publish: alarm.x, topologies: [deep]")}
	old := withRow("profile: porter, publish: alarm.old")
	for name, tt := range map[string]struct {
		changes []change
		cfg     audit.Config
		want    string
	}{
		"by default":             {onlyDeep, audit.Config{}, "D103 error keeper deep"},
		"only the first":         {onlyDeep, audit.Config{Topology: "flat"}, ""},
		"only the other":         {onlyDeep, audit.Config{Topology: "deep"}, "D103 error keeper"},
		"from the first":         {onlyDeep, audit.Config{Topology: "flat", AllTopologies: true}, "D103 error keeper deep"},
		"once for both":          {[]change{withRow("profile: keeper, publish: alarm.x")}, audit.Config{}, "D103 error keeper"},
		"a warning on its row":   {[]change{old, {"id: NEW,", "id: NEW, topologies: [deep],"}}, audit.Config{}, "D200 warning porter deep"},
		"a warning on every row": {[]change{old, {"severity: warning", "topologies: [deep], severity: warning"}}, audit.Config{}, ""},
		"an error on every row":  {[]change{old, {"severity: warning", "topologies: [deep], severity: error"}}, audit.Config{}, "D200 error porter deep"},
	} {
		t.Run(name, func(t *testing.T) {
			tt.cfg.Contract = depot(t, tt.changes...)
			wantOpen(t, JudgedContract(t, tt.cfg), "D", tt.want)
		})
	}
}

func TestOwnersJudgeRows(t *testing.T) {
	t.Parallel()
	nested := change{"# family", `gold: {subjects: ["goods.gold.>"], write: [keeper], cite: x, code: D104}`}
	for row, want := range map[string]string{
		"porter, publish: goods.x":                               "",
		"keeper, publish: goods.x":                               "D101 error keeper",
		"porter, subscribe: goods.x":                             "D101 error porter",
		"porter, serve: {subject: goods.x, queue: q}":            "D101 error porter",
		"porter, subscribe: goods.x, when: {me: u-root}":         "D101 error porter",
		"porter, subscribe: goods.x, when: {space: prod}":        "D101 error porter",
		"keeper, read: {stream: GOODS, how: msg-get, why: data}": "",
		"porter, read: {stream: GOODS, how: msg-get, why: data}": "D101 error porter",
		"keeper, stream: {stream: GOODS, verbs: [snapshot]}":     "D101 error keeper",
		"clerk, stream: {stream: GOODS, verbs: [purge]}":         "D101 error clerk",
		"keeper, kv: {bucket: shelf, put: k}":                    "",
		"porter, kv: {bucket: shelf, put: k}":                    "D102 error porter",
		"porter, publish: $JS.hub.API.$KV.shelf.k":               "D102 error porter",
		"keeper, duty: provision":                                "D101 error keeper; D102 error keeper",
		"keeper, subscribe: alarm.x":                             "",
		"porter, publish: goods.gold.x":                          "D104 error porter",
		"keeper, publish: goods.gold.x":                          "D101 error keeper",
	} {
		t.Run(row, func(t *testing.T) { wantOpen(t, judgedDepot(t, nested, withRow("profile: "+row)), "D", want) })
	}
}

func TestFindingNamesRowAndGuard(t *testing.T) {
	t.Parallel()
	found := judgedDepot(t, withRow("profile: keeper, publish: goods.x")).Findings
	f := found[slices.IndexFunc(found, func(f audit.Finding) bool { return f.Code == "D101" })]
	want := []any{"c/rows.yaml", 4, "c/resources.yaml:2", "§1"}
	if diff := cmp.Diff(want, []any{f.File, f.Line, f.Guard, f.Cite}); diff != "" {
		t.Errorf("finding (-want +got):\n%s", diff)
	}
}

func TestConfinedAllowsWhatIsOwned(t *testing.T) {
	t.Parallel()
	const outside = "D201 error porter"
	for name, tt := range map[string]struct{ within, row, want string }{
		"owned and not mentioned":     {`other`, `publish: "alarm.>"`, ""},
		"not owned":                   {`other`, `publish: stray`, outside},
		"owned by another profile":    {`other`, `kv: {bucket: shelf, put: k}`, outside},
		"owned for another action":    {`other`, `subscribe: alarm.x`, outside},
		"mentioned and listed":        {`"alarm.{user}"`, `publish: "alarm.{user}"`, ""},
		"mentioned and wider":         {`"alarm.{user}"`, `publish: "alarm.>"`, outside},
		"mentioned by a derived name": {`"alarm.{me}"`, `publish: "alarm.>"`, outside},
		"mentioned under a condition": {`{family: alarm.x, when: {user: root}}`, `publish: alarm.x`, outside},
		"under the same condition":    {`{family: alarm.x, when: {user: root}}`, `publish: alarm.x, when: {user: root}`, ""},
		"an empty list":               {``, `publish: alarm.x`, outside},
	} {
		t.Run(name, func(t *testing.T) {
			confined := withInvariant("D201", "kind: confined, direction: both, profiles: [porter], within: ["+tt.within+"]")
			wantOpen(t, judgedDepot(t, confined, withRow("profile: porter, "+tt.row)), "D201", tt.want)
		})
	}
}

// Without profiles, the invariant lists the subjects that exist. Who may use them is for the owners to say.
func TestConfinedForAllAllowsWhatAnybodyOwns(t *testing.T) {
	t.Parallel()
	confined := withInvariant("D201", "kind: confined, within: [other]")
	wantOpen(t, judgedDepot(t, confined, withRow("profile: keeper, publish: alarm.x")), "D", "D103 error keeper")
	wantOpen(t, judgedDepot(t, confined, withRow("profile: keeper, publish: stray")), "D", "D201 error keeper")
}

func TestWaiverByFormerCode(t *testing.T) {
	t.Parallel()
	for code, want := range map[string]string{"D101": "", "D001": "", "D102": "A081 warning NEW; D101 error keeper"} {
		t.Run(code, func(t *testing.T) {
			row := withRow("profile: keeper, publish: goods.x, waivers: [{code: " + code + ", reason: for now, until: 2030-02-01}]")
			wantOpen(t, judgedDepot(t, row), "D|A08", want)
		})
	}
}

// The baseline is from a time when one invariant, D001, reserved the writes of both stores.
func TestBaselineByFormerCode(t *testing.T) {
	t.Parallel()
	row := withRow(`profile: clerk, publish: "*.shelf.k"`)
	before := judgedDepot(t, row, withInvariant("D001", `kind: exclusive-write, families: ["goods.>", "$KV.shelf.>"], by: [porter]`),
		change{", was: [D001]", ""}, change{"owners: {write: [", "owners: {write: [clerk, "})
	const codes = "D001|D10[12]"
	wantOpen(t, before, codes, "D001 error clerk")
	file := filepath.Join(t.TempDir(), "baseline.json")
	var text strings.Builder
	Must(t, must.Get(before.NewBaseline(file, audit.Error)).Write(&text))
	WriteFile(t, file, []byte(text.String()))
	for name, tt := range map[string]struct {
		changes     []change
		codes, want string
	}{
		"the same permission": {[]change{row}, codes + "|A082", ""},
		"only one successor":  {[]change{row, {"D102, was: [D001]", "D102"}}, codes, "D102 error clerk"},
		"a wider permission":  {[]change{row, {"shelf.k", "shelf.>"}}, codes, "D101 error clerk; D102 error clerk"},
		"another profile":     {[]change{row, {"clerk, publish", "keeper, publish"}}, codes, "D101 error keeper"},
	} {
		t.Run(name, func(t *testing.T) {
			c := depot(t, tt.changes...)
			baseline, err := audit.ReadBaseline(file, audit.AllRules(c, nil)...)
			Must(t, err)
			r := JudgedContract(t, audit.Config{Contract: c})
			r.Known(baseline)
			wantOpen(t, r, tt.codes, tt.want)
		})
	}
}

// Released rules select invariants by these kinds.
func TestRulesSeeOwnersAsOlderKinds(t *testing.T) {
	t.Parallel()
	var collector audit.Collector
	JudgedContract(t, audit.Config{Contract: depot(t), Rules: &collector})
	var text bytes.Buffer
	Must(t, collector.WriteJSON(&text))
	var in audit.Input
	Must(t, json.Unmarshal(text.Bytes(), &in))
	var got []string
	for _, inv := range in.Spaces[0].Invariants {
		if inv.Code == "D101" {
			got = append(got, fmt.Sprint(inv.Kind, " ", inv.By))
		}
	}
	want := []string{"exclusive-read [keeper]", "exclusive-write [porter]",
		"verb-holders []", "verb-holders [clerk keeper]", "verb-holders [clerk]", "verb-holders [keeper]"}
	if diff := cmp.Diff(want, sorted.Set(got)); diff != "" {
		t.Errorf("invariants (-want +got):\n%s", diff)
	}
}
