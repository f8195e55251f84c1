package apply_test

import (
	"regexp"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply"
)

type items = []apply.Item

func warning(effect apply.Effect, kind, name, text string) apply.Item {
	return apply.Item{Mark: apply.Look, Effect: effect, Kind: kind, Name: name, Text: text}
}

func removal(user string) apply.Item {
	return apply.Item{Mark: apply.Remove, Effect: apply.Change, Kind: apply.KindUser, Name: user, Text: apply.Revoked}
}

var (
	newLine  = apply.Item{Mark: apply.Add, Effect: apply.Change, Kind: apply.KindProfile, Name: "web", Key: "publish", Text: "publish a"}
	leaver   = removal("web.ann")
	renewal  = warning(apply.Change, apply.KindUser, "web.bob", "renewed")
	remark   = warning(apply.Note, apply.KindProfile, "web", "nobody serves a any more")
	repair   = warning(apply.Repair, apply.KindStream, "EDITED", "differs")
	shrinks  = warning(apply.Deletes, apply.KindStream, "LOG", "the new max_age can delete messages")
	widens   = warning(apply.Widens, apply.KindProfile, "moved", "its grants reach the messages there")
	badStore = warning(apply.Refused, apply.KindStream, "BAD", "refused")
	badUser  = warning(apply.Refused, apply.KindUser, "web.bad", "refused")
	tooWide  = warning(apply.Unmet, apply.KindConsumer, "LOG/wide", "still delivers more")
	strands  = apply.Item{Mark: apply.Look, Effect: apply.Deletes, Kind: apply.KindConsumer, Name: "JOBS/w", OfGrants: true,
		Text: "waiting messages lose their reader", Measured: "7 waiting messages lose their reader", Cause: "w"}
	mostLeave = apply.Item{Mark: apply.Look, Effect: apply.Revokes, Kind: apply.KindPolicy, Name: "shop", Slip: true,
		Text: "removes 2 of 3 users"}
)

func planOf(all ...apply.Item) *apply.Plan {
	plan := apply.NewPlan("shop", "D")
	plan.Add(all...)
	plan.NameHarms()
	return plan
}

func wordsOf(all ...apply.Item) []string { return apply.Words(planOf(all...).Items) }

func refuses(reason apply.Reason, through apply.Phase, about ...apply.Item) apply.Verdict {
	return apply.Verdict{Reason: reason, Through: through, Items: about}
}

func TestDecide(t *testing.T) {
	yes := apply.Flags{Yes: true}
	force := apply.Flags{Yes: true, Consent: apply.Consent{Force: true}}
	only := func(words ...string) apply.Flags { return apply.Flags{Yes: true, Consent: apply.Consent{Only: words}} }
	finish := apply.Flags{Yes: true, Consent: force.Consent, Finishes: []string{"LOG"}}
	runs := apply.Verdict{Through: apply.StorePhase}
	asks := apply.Verdict{Through: apply.StorePhase, Ask: true}
	tightening := func(all ...apply.Item) *apply.Plan {
		plan := planOf(all...)
		plan.Tightens = true
		return plan
	}
	entangled := planOf(leaver, shrinks)
	entangled.GrantsNeedStores = true
	grown := strands
	grown.Measured = "9 waiting messages lose their reader"

	for _, c := range []struct {
		name  string
		plan  *apply.Plan
		flags apply.Flags
		want  apply.Verdict
	}{
		{"no work, no question", planOf(remark), apply.Flags{}, runs},
		{"work is confirmed", planOf(newLine), apply.Flags{}, asks},
		{"a note stops nothing", planOf(newLine, remark), yes, runs},
		{"a plan runs nothing", planOf(leaver, shrinks), apply.Flags{Plan: true, Yes: true}, apply.Verdict{}},
		{"a plan fails on drift", planOf(repair), apply.Flags{Plan: true}, refuses(apply.Drifted, 0, repair)},
		{"a run repairs drift", planOf(repair), yes, runs},
		{"a refused plan revokes nobody", planOf(leaver, repair, badStore), apply.Flags{Plan: true}, refuses(apply.Impossible, 0, badStore)},

		{"deletes", planOf(newLine, shrinks), yes, refuses(apply.Harmful, 0, shrinks)},
		{"widens", planOf(widens), yes, refuses(apply.Harmful, 0, widens)},
		{"revokes most", planOf(leaver, mostLeave), yes, refuses(apply.Harmful, 0, mostLeave)},
		{"force", planOf(shrinks, strands, widens, mostLeave), force, runs},
		{"force is no yes", planOf(shrinks), apply.Flags{Consent: force.Consent}, asks},
		{"force cannot do the impossible", planOf(badStore), force, refuses(apply.Impossible, 0, badStore)},
		{"impossible comes before harmful", planOf(badStore, shrinks), yes, refuses(apply.Impossible, 0, badStore)},
		{"each word", planOf(shrinks, strands), only(wordsOf(shrinks, strands)...), runs},
		{"one word of two", planOf(shrinks, strands), only(wordsOf(strands)...), refuses(apply.Harmful, 0, shrinks)},
		{"a name is no word", planOf(shrinks), only("LOG", "LOG:", ""), refuses(apply.Harmful, 0, shrinks)},
		{"a harm without a word", &apply.Plan{Items: items{shrinks}}, only(""), refuses(apply.Harmful, 0, shrinks)},
		{"a word whose harm has passed", planOf(newLine), only(wordsOf(strands)...), runs},
		{"finishes a removal", planOf(shrinks), finish, runs},
		{"harm beside that removal", planOf(shrinks, strands), finish, refuses(apply.Unrelated, 0, strands)},

		{"harm on a terminal", planOf(strands), apply.Flags{}, asks},
		{"confirmed with other figures", planOf(grown), apply.Flags{Confirmed: planOf(strands)}, runs},
		{"a confirmed harm has passed", planOf(newLine), apply.Flags{Confirmed: planOf(newLine, strands)}, runs},
		{"a harm since the question", planOf(leaver, strands), apply.Flags{Confirmed: planOf(leaver)}, refuses(apply.Outdated, 0)},

		{"a leaver beside a harmed store", planOf(leaver, shrinks), yes, refuses(apply.Harmful, apply.GrantPhase, shrinks)},
		{"a leaver beside a refused store", planOf(leaver, badStore), yes, refuses(apply.Impossible, apply.GrantPhase, badStore)},
		{"the same on a terminal", planOf(leaver, badStore), apply.Flags{},
			apply.Verdict{Reason: apply.Impossible, Through: apply.GrantPhase, Items: items{badStore}, Ask: true}},
		{"a leaver beside a backlog", planOf(leaver, strands), yes, refuses(apply.Harmful, apply.RevokePhase, strands)},
		{"a refused store hides no backlog", planOf(leaver, badStore, strands), yes, refuses(apply.Impossible, apply.RevokePhase, badStore)},
		{"a refused store hides no widening", planOf(leaver, badStore, widens), yes, refuses(apply.Impossible, 0, badStore)},
		{"only the backlog is agreed", planOf(leaver, shrinks, strands), only(wordsOf(strands)...),
			refuses(apply.Harmful, apply.GrantPhase, shrinks)},
		{"the grants need the stores", entangled, yes, refuses(apply.Harmful, apply.RevokePhase, shrinks)},
		{"a leaver beside a refused user", planOf(leaver, badUser), force, refuses(apply.Impossible, 0, badUser)},
		{"a target that cannot stop", planOf(leaver, shrinks), apply.Flags{Yes: true, Whole: true}, refuses(apply.Harmful, 0, shrinks)},
		{"a renewal beside a harmed store", planOf(renewal, shrinks), yes, refuses(apply.Harmful, apply.GrantPhase, shrinks)},

		{"tightening waits for a consumer", tightening(newLine, tooWide), yes, refuses(apply.Obstructed, 0, tooWide)},
		{"unless forced", tightening(newLine, tooWide), force, runs},
		{"or a user leaves", tightening(leaver, tooWide), yes, runs},
		{"other changes do not wait", planOf(newLine, tooWide), yes, runs},
	} {
		if diff := cmp.Diff(c.want, apply.Decide(c.plan, c.flags), cmpopts.IgnoreFields(apply.Item{}, "Consent")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", c.name, diff)
		}
	}
}

func TestRefusalSaysWhatHappens(t *testing.T) {
	for want, harms := range map[string]items{
		"consumer JOBS/w: 7 waiting messages lose their reader":                         {strands},
		"stream LOG: the new max_age can delete messages (and 1 more harm in the plan)": {shrinks, strands},
		"the change widens access through moved":                                        {widens},
		"more than half of the users would be revoked":                                  {mostLeave},
	} {
		got := refuses(apply.Harmful, 0, harms...).Err(apply.NothingChanged)
		if diff := cmp.Diff(want+"; nothing was changed", got.Error()); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	}
}

func TestOnlyHarmsGetAWord(t *testing.T) {
	got := map[string]string{}
	plan := planOf(newLine, leaver, remark, repair, badStore, tooWide, shrinks, strands, widens, mostLeave)
	for _, item := range slice.Filter(plan.Items, func(i apply.Item) bool { return i.Consent != "" }) {
		got[item.Name] = regexp.MustCompile(`[0-9a-f]{8}$`).ReplaceAllString(item.Consent, "HASH")
	}
	want := map[string]string{"LOG": "LOG:HASH", "JOBS/w": "JOBS:HASH", "moved": "moved:HASH", "shop": "shop:HASH"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestNameHarms(t *testing.T) {
	edited := func(edit func(*apply.Item)) *apply.Plan {
		item := strands
		edit(&item)
		return planOf(item)
	}
	deleted := func(name string) *apply.Plan {
		return planOf(warning(apply.Deletes, apply.KindConsumer, name, "deleted"))
	}
	agreed := planOf(strands)
	elsewhere := &apply.Plan{Policy: "bank", Target: "D", Items: items{strands}}
	elsewhere.NameHarms()
	for _, c := range []struct {
		name     string
		one, two *apply.Plan
		same     bool
	}{
		{"other figures", agreed, edited(func(i *apply.Item) { i.Measured = "9 waiting messages lose their reader" }), true},
		{"another count", agreed, edited(func(i *apply.Item) { i.Messages = new(uint64(9)) }), true},
		{"harmless edits beside it", agreed, planOf(strands, newLine, leaver), true},
		{"another consumer of the line", agreed, edited(func(i *apply.Item) { i.Name = "JOBS/w2" }), true},
		{"another stream", agreed, edited(func(i *apply.Item) { i.Name = "MAIL/w" }), false},
		{"another cause", agreed, edited(func(i *apply.Item) { i.Cause = "v" }), false},
		{"another harm", agreed, edited(func(i *apply.Item) { i.Text = "deleted" }), false},
		{"another policy", agreed, elsewhere, false},
		{"another consumer, without a cause", deleted("JOBS/w"), deleted("JOBS/v"), false},
		{"the same users leave", planOf(mostLeave, leaver, removal("web.bob")), planOf(removal("web.bob"), leaver, mostLeave, newLine), true},
		{"as many others leave", planOf(mostLeave, leaver, removal("web.bob")), planOf(mostLeave, leaver, removal("web.eve")), false},
	} {
		one := apply.Words(c.one.Items)
		two := apply.Words(c.two.Items)
		if slices.Equal(one, two) != c.same {
			t.Errorf("%s: got %q and %q, want the same word: %t", c.name, one, two, c.same)
		}
	}
}
