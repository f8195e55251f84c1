package assess_test

import (
	"slices"
	"testing"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
)

// A run can skip the harm of a step for a store, but not that of its new grants.
func TestPhaseOfHarm(t *testing.T) {
	type outcome struct {
		Phases           []apply.Phase
		GrantsNeedStores bool
	}
	ofGrants := outcome{Phases: []apply.Phase{apply.GrantPhase}}
	ofStores := outcome{Phases: []apply.Phase{apply.StorePhase}}
	for _, c := range []struct {
		name, policy string
		want         outcome
	}{
		{"removed line", withStream(limits, removed), ofGrants},
		{"client's filter", withStream(interest, clientNarrows), ofGrants},
		{"apply's filter", withStream(interest, narrowed), ofStores},
		{"limit", withStream("«|max_msgs: 1»", ""), ofStores},
		{"route", withStream("«|subject_transform: {src: s.>, dest: t.>}»", ""), ofStores},
		{"harmless only with the new retention", withStream("retention: «interest|limits»", clientNarrows), outcome{GrantsNeedStores: true}},
		{"harmless without the step", withStream("«|max_msgs: 99»", clientNarrows), outcome{}},
	} {
		t.Run(c.name, func(t *testing.T) {
			change := seen{allWait}.of(changeOf(t, c.policy))
			found := change.Harms()
			forced := slice.Filter(append(found.Items, flows(change)...), apply.Item.NeedsForce)
			equal(t, c.want, outcome{slice.Map(forced, apply.Item.Phase), found.GrantsNeedStores})
		})
	}
}

// The user agrees to the harm of one policy. By the next run a worker has gone on, and somebody may have merged another edit.
func TestScopeOfConsent(t *testing.T) {
	planOf := func(t *testing.T, policy string, snapshot seen) []apply.Item {
		change := snapshot.of(changeOf(t, policy))
		plan := apply.NewPlan("shop", "")
		plan.Add(append(harms(change), flows(change)...)...)
		plan.NameHarms()
		if !slices.ContainsFunc(plan.Items, apply.Item.NeedsForce) {
			t.Fatalf("no harm in:\n%s", policy)
		}
		return plan.Items
	}
	for _, c := range []struct {
		name, agreed, merged string
		covered              bool
	}{
		{"no edit", withStream(limits, removed), withStream(limits, removed), true},
		{"an unrelated profile", withStream(limits, removed), withStream(limits, removed+"«|, v: {publish: z}»"), true},
		{"a further harm", withStream(limits, removed), withStream("«|max_msgs: 1»", removed), false},
		{"the same limit", withStream("«|max_msgs: 9»", ""), withStream("«|max_msgs: 9»", ""), true},
		{"a lower limit", withStream("«|max_msgs: 9»", ""), withStream("«|max_msgs: 1»", ""), false},
		{"another filter", withStream(limits, narrowed),
			withStream(limits, "w: {consume: {stream: S, create: false, filter: «s.>|s.c»}}"), false},
		{"the new reader of most messages is dropped", withStream(queue, removed+"«|, v: {consume: {stream: S, filter: s.b}}»"),
			withStream(queue, removed), false},
		{"the refused run has applied the grants", withStream(limits, narrowed+"«|, v: {consume: {stream: S, filter: s.c}}»"),
			withStream(limits, "w: {consume: {stream: S, create: false, filter: s.a}}, v: {consume: {stream: S, filter: s.c}}"), true},
	} {
		t.Run(c.name, func(t *testing.T) {
			consent := apply.Consent{Only: apply.Words(planOf(t, c.agreed, seen{allWait}))}
			items := planOf(t, c.merged, seen{someWait})
			equal(t, c.covered, len(slice.Filter(items, consent.Covers)) == len(items))
		})
	}
}
