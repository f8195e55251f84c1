package compile_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
	"github.com/cotalctl/cotalctl/matrix"
)

const goalsHeader = `contract: goals
base: [duties]
grammars: {word: {token: "[a-z]{1,8}"}}
records:
  aim: {one-of: {none: {}, other: {who: word}}}
  job: {name: word, class: [fast, slow], note: {optional: word}}
  route: {open: {bool: false}, stops: {list: word}}
variants:
  aim: {none: [], other: ["{who}"]}
`

// paramShape is a part of a drawn profile: some parameters, a small domain for each, and what rows can ask about them.
type paramShape struct {
	params, derive string
	domains        map[string][]any    // nil stands for an absent value
	tests          map[string][]string // by path
	each           string
	inLoop         map[string][]string
}

// everyRecord returns each combination of the values of some fields.
func everyRecord(domains map[string][]any) []any {
	all := []any{map[string]any{}}
	for _, name := range sorted.Keys(domains) {
		var longer []any
		for _, record := range all {
			for _, value := range domains[name] {
				next := maps.Clone(record.(map[string]any))
				if value != nil {
					next[name] = value
				}
				longer = append(longer, next)
			}
		}
		all = longer
	}
	return all
}

// everyList returns each list of up to two different elements.
func everyList(elements []any) []any {
	all := []any{[]any{}}
	for i, first := range elements {
		all = append(all, []any{first})
		for _, second := range elements[i+1:] {
			all = append(all, []any{first, second})
		}
	}
	return all
}

func paramShapes() map[string]paramShape {
	type domains = map[string][]any
	type tests = map[string][]string
	words, flags := []any{"root", "ops", "zed"}, []any{false, true}
	aims := []any{map[string]any{"none": map[string]any{}}}
	aims = append(aims, everyRecord(domains{"other": everyRecord(domains{"who": words})})...)
	jobs := everyRecord(domains{"name": words[:2], "class": {"fast", "slow"}, "note": {nil, "root"}})
	ofWord, ofFlag := []string{"root", "ops", "{in: [root, ops]}"}, []string{"true", "false"}
	ofOptional := append([]string{"present", "absent"}, ofWord...)
	ofList := []string{"present", "absent", "{has: root}", "{has: ops}"}
	return map[string]paramShape{
		"derived": {params: "user: word", derive: `{me: "u-{user}", home: "{me}-h"}`, domains: domains{"user": words},
			tests: tests{"user": ofWord, "me": {"u-root", "{in: [u-ops, u-root]}"}, "home": {"u-ops-h"}}},
		"optional": {params: "role: {optional: word}", domains: domains{"role": append(words, nil)}, tests: tests{"role": ofOptional}},
		"default":  {params: "tier: {grammar: word, default: root}", domains: domains{"tier": words}, tests: tests{"tier": ofWord}},
		"enum":     {params: "mode: [root, ops, zed]", domains: domains{"mode": words}, tests: tests{"mode": ofWord}},
		"booleans": {params: "up: {bool: false}, down: {bool: true}", domains: domains{"up": flags, "down": flags}, tests: tests{"up": ofFlag, "down": ofFlag}},
		"list": {params: "rooms: {list: word}", domains: domains{"rooms": everyList(words)}, tests: tests{"rooms": ofList},
			each: "rooms as room", inLoop: tests{"room": ofWord}},
		"needs": {params: "keys: {list: word}, whole: {bool: false, needs: {keys: {has: root}}}",
			domains: domains{"keys": everyList(words[:2]), "whole": flags}, tests: tests{"keys": ofList, "whole": ofFlag}},
		"within": {params: "outer: {list: word}, inner: {list: word, within: outer}",
			domains: domains{"outer": everyList(words[:2]), "inner": everyList(words[:2])}, tests: tests{"outer": ofList, "inner": ofList}},
		"within a field": {params: "tasks: {list: job}, named: {list: word, within: tasks.name}",
			domains: domains{"tasks": everyList(everyRecord(domains{"name": words[:2], "class": {"fast"}})), "named": everyList(words[:2])},
			tests:   tests{"tasks": {"present", "{any: {name: root}}"}, "named": ofList}},
		"one-of": {params: "aim: aim", domains: domains{"aim": aims}, tests: tests{"aim": {"none", "other"}, "aim.who": ofOptional}},
		"one-ofs": {params: "aims: {list: aim}", domains: domains{"aims": everyList(aims[:3])}, tests: tests{"aims": {"present", "{has: none}"}},
			each: "aims as a", inLoop: tests{"a": {"none", "other"}, "a.who": ofOptional}},
		"record": {params: "job: {optional: job}", domains: domains{"job": append(jobs, nil)},
			tests: tests{"job": {"present", "absent"}, "job.name": ofWord, "job.class": {"fast", "slow"}, "job.note": ofOptional}},
		"records": {params: "jobs: {list: job, unique: name}", domains: domains{"jobs": everyList(jobs)},
			tests: tests{"jobs": {"absent", "{any: {name: root, class: slow}}", "{any: {note: absent}}", "{any: {name: {in: [ops, root]}}}"}},
			each:  "jobs as j", inLoop: tests{"j.name": ofWord, "j.class": {"fast", "slow"}, "j.note": ofOptional}},
		"nested": {params: "routes: {list: route}", domains: domains{"routes": everyList(everyRecord(domains{"open": flags, "stops": everyList(words[:2])}))},
			tests: tests{"routes": {"{any: {stops: {has: ops}}}", "{any: {open: true, stops: absent}}"}},
			each:  "routes as r, r.stops as stop", inLoop: tests{"r.open": ofFlag, "r.stops": ofList, "stop": ofWord}},
	}
}

// drawConditions returns the keys "each" and "when" of a row.
func drawConditions(t *rapid.T, shapes []paramShape) string {
	tests := map[string][]string{}
	var loops, when []string
	for _, s := range shapes {
		maps.Copy(tests, s.tests)
		if s.each != "" && rapid.Bool().Draw(t, "loops") {
			loops = append(loops, s.each)
			maps.Copy(tests, s.inLoop)
		}
	}
	for _, path := range rapid.SliceOfNDistinct(rapid.SampledFrom(sorted.Keys(tests)), 1, 3, rapid.ID).Draw(t, "paths") {
		when = append(when, path+": "+rapid.SampledFrom(tests[path]).Draw(t, path))
	}
	keys := "when: {" + strings.Join(when, ", ") + "}"
	if loops != nil {
		keys += ", each: [" + strings.Join(loops, ", ") + "]"
	}
	return keys
}

// grantingRows returns the rows that some of the inputs compile, each with such an input. A deny here withdraws every allow, so an allow
// counts only without it.
func grantingRows(c *contract.Contract, inputs []any) map[string]any {
	found := map[string]any{}
	for _, values := range inputs {
		s, err := compile.NewScope(c, c.Topologies[0], c.Profiles["p"], compile.Input{Values: values.(map[string]any)})
		if err != nil {
			continue
		}
		grants, _ := compile.Resolve(s, "main")
		denied := slices.ContainsFunc(grants, func(g compile.Grant) bool { return g.Row.Deny })
		for _, g := range grants {
			if g.Row.Deny == denied {
				found[g.Row.ID] = values
			}
		}
	}
	return found
}

// missedRows compares the samples with all inputs over the domains. It also returns how many rows those inputs compile. With silently,
// it leaves out the rows that the audit reports as not compiled.
func missedRows(t rapid.TB, shapes []paramShape, silently bool, rows ...string) (missed []string, reachable int) {
	var params []string
	var derive, text string
	domains := map[string][]any{"space": {"main"}}
	for _, s := range shapes {
		params = append(params, s.params)
		maps.Copy(domains, s.domains)
		if s.derive != "" {
			derive = ", derive: " + s.derive
		}
	}
	for i, row := range rows {
		last := fmt.Sprint(i)
		if strings.Contains(row, "effect: deny") {
			last = ">"
		}
		text += fmt.Sprintf("- {id: R%d, profile: p, publish: \"a.%s\", %s}\n", i, last, row)
	}
	c, err := matrix.Load(fstest.MapFS{
		"c/contract.yaml":   {Data: []byte(goalsHeader)},
		"c/profiles/p.yaml": {Data: []byte("p: {params: {" + strings.Join(params, ", ") + "}" + derive + "}")},
		"c/rows.yaml":       {Data: []byte(text)},
	}, "c")
	if err != nil {
		t.Fatalf("%v\n%s", err, text)
	}
	var samples []any
	for _, s := range compile.Samples(c, c.Profiles["p"], "main", 0) {
		samples = append(samples, s.Input.Values)
	}
	want, got := grantingRows(c, everyRecord(domains)), grantingRows(c, samples)
	for _, id := range sorted.Keys(want) {
		if got[id] == nil && (!silently || !reportedUncompiled(t, c, id)) {
			missed = append(missed, fmt.Sprintf("no sample compiles %s, but %v does:\n%s", id, want[id], text))
		}
	}
	return missed, len(want)
}

func reportedUncompiled(t rapid.TB, c *contract.Contract, row string) bool {
	r, err := audit.Contract(audit.Config{Contract: c})
	if err != nil {
		t.Fatal(err)
	}
	return slices.ContainsFunc(r.Findings, func(f audit.Finding) bool { return f.Code == "A110" && slices.Contains(f.Rows, row) })
}

// Every row that some valid input compiles is compiled by a sample, and not only beside a deny that withdraws it. The search is not
// complete, so the audit must report a row that it misses.
func TestSamplesReachWhatInputsReach(t *testing.T) {
	t.Parallel()
	all := paramShapes()
	for name, denies := range map[string]int{"allows": 0, "one deny": 1, "two denies": 2} {
		t.Run(name, seeded.MakeCheck(func(t *rapid.T) {
			var shapes []paramShape
			for _, name := range rapid.SliceOfNDistinct(rapid.SampledFrom(sorted.Keys(all)), 1, 2, rapid.ID).Draw(t, "shapes") {
				shapes = append(shapes, all[name])
			}
			rows := []string{"class: direct"}
			for range rapid.IntRange(1, 4).Draw(t, "rows") {
				rows = append(rows, drawConditions(t, shapes))
			}
			for range denies {
				rows = append(rows, "effect: deny, "+drawConditions(t, shapes))
			}
			if missed, reachable := missedRows(t, shapes, true, rows...); missed != nil || reachable == 0 {
				t.Fatalf("of %d rows: %s", reachable, missed)
			}
		}))
	}
}

// The property test has found these cases.
func TestSamplesOfHardConditions(t *testing.T) {
	t.Parallel()
	const always, deny = "class: direct", "effect: deny, "
	for name, tt := range map[string]struct {
		shape string
		rows  []string
	}{
		"two denies by default":  {"booleans", []string{always, deny + "when: {down: true}", deny + "when: {up: false}"}},
		"a deny unless needed":   {"needs", []string{always, deny + "when: {whole: false}"}},
		"a deny of the default":  {"default", []string{always, deny + "when: {tier: root}"}},
		"a deny of one case":     {"one-ofs", []string{"when: {aims: present}", deny + "when: {aims: {has: none}}"}},
		"a deny in a loop":       {"records", []string{"when: {jobs: present}", deny + "each: [jobs as j], when: {j.class: slow}"}},
		"a deny of each element": {"list", []string{always, deny + "each: [rooms as room], when: {rooms: present}"}},
		"two records of a list":  {"records", []string{"each: [jobs as j], when: {j.note: root, jobs: {any: {note: absent}}}"}},
		"two texts of a list":    {"nested", []string{"each: [routes as r, r.stops as stop], when: {stop: ops, r.stops: {has: root}}"}},
	} {
		if missed, reachable := missedRows(t, []paramShape{paramShapes()[tt.shape]}, false, tt.rows...); missed != nil || reachable != len(tt.rows) {
			t.Errorf("%s, of %d rows: %s", name, reachable, missed)
		}
	}
}
