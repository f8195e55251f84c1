//go:build integration

package change

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
)

// This file has the faults that apply is known to have. A random history that meets one counts it, and goes on.

// Kinds of failure.
const (
	gapOldTag         = "a returning parameter takes its value from a credential that is not in the nsc store"
	gapHeldRevocation = "an unlisted user stays in because new grants would harm a consumer"
	gapOwnLogin       = "apply's own login stays in a removed account after exit 0"
	gapTakenConsumer  = "the stranger's consumer is changed, though it is older than the line that describes it"
)

// knownGaps has a history that shows each gap. Once an entry is removed, its kind fails every history again.
var knownGaps = map[string]struct {
	targets []string
	history []changeStep
}{
	gapOldTag:         {[]string{"nsc"}, parameterReturns(true)},
	gapHeldRevocation: {changeTargetNames, userLeavesBesideBacklog()},
	gapOwnLogin:       {[]string{"conf"}, accountIsRemoved()},
	gapTakenConsumer:  {changeTargetNames, lineFitsOlderConsumer()},
}

// TestKnownGaps plays each history on every target. It must show its gap on those that are listed, and pass on the others.
func TestKnownGaps(t *testing.T) {
	t.Parallel()
	for kind, gap := range knownGaps {
		for _, target := range changeTargetNames {
			t.Run(kind+"/"+target, func(t *testing.T) {
				judged := &guarantee.T{T: t}
				if slices.Contains(gap.targets, target) {
					judged = guarantee.KnownGap(t, "^"+regexp.QuoteMeta(kind)+"\n")
				}
				playStrictly(judged, target, gap.history)
			})
		}
	}
}

func TestOldTagOfAStoredUser(t *testing.T) {
	t.Parallel()
	playStrictly(&guarantee.T{T: t}, "nsc", parameterReturns(false))
}

func playStrictly(t *guarantee.T, target string, history []changeStep) {
	failures := changePlay(t, target, map[string]int{}, func(w *changeWorld) {
		w.strict = true
		for _, step := range changeCopy(history) {
			w.do(step)
		}
	})
	for _, failure := range failures {
		t.Violated("%s\n%s", failure.kind, failure.log)
	}
}

// hasUnseenOldTag reports whether the policy brings back a parameter of a credential that apply cannot find. The server should refuse it.
func (l *changeLogin) hasUnseenOldTag(p changePolicy) bool {
	f, _ := p.profile(l.user.profile)
	return l.unstored && slices.ContainsFunc(l.dropped, func(name string) bool { return f.Params[name] != "" })
}

// workLeft returns the first work of a plan that follows an exit 0. It reports gapOwnLogin itself, if an account may have been removed.
func (w *changeWorld) workLeft(plan []changeItem, accountRemoved bool) (work changeItem, found bool) {
	for _, i := range plan {
		switch {
		case i.Effect == "note":
		case accountRemoved && strings.HasPrefix(i.Text, "apply's own login leaves"):
			w.fail(gapOwnLogin, "%s", i.Text)
		default:
			return i, true
		}
	}
	return changeItem{}, false
}

// applying is the step that applies a policy with the stream A and these profiles.
func applying(profiles ...changeProfile) changeStep {
	stores := []changeStore{{Name: "A", Subjects: []string{"a.>"}}}
	return changeStep{Apply: &changeApply{Policy: changePolicy{Stores: stores, Profiles: profiles}}}
}

// consuming is a profile with the consumer A/w, which apply makes if it is provided.
func consuming(filter string, provided bool) changeProfile {
	line := changeLine{Op: "consume", Store: "A", Consumer: "w", Filters: []string{filter}, NoCreate: provided}
	return changeProfile{Name: "p", Lines: []changeLine{line}}
}

func parameterReturns(elsewhere bool) []changeStep {
	publishing := func(subject string) changeProfile {
		line := changeLine{Op: "publish", Filters: []string{subject}}
		return changeProfile{Name: "p", Params: map[string]string{"u": "list"}, Lines: []changeLine{line}}
	}
	return []changeStep{
		applying(publishing("b.{u}.x")),
		{Mint: &changeMint{Profile: "p", Values: changeValues{"u": {"x"}}, Elsewhere: elsewhere}},
		applying(changeProfile{Name: "p"}),
		applying(publishing("c.{u}.x")),
	}
}

func userLeavesBesideBacklog() []changeStep {
	return []changeStep{
		applying(consuming("a.x.>", true), changeProfile{Name: "q", Users: map[string]changeValues{"alice": {}, "bob": {}}}),
		{Publish: true},
		applying(changeProfile{Name: "p"}, changeProfile{Name: "q", Users: map[string]changeValues{"alice": {}}}),
	}
}

func accountIsRemoved() []changeStep {
	stays := changeProfile{Name: "p", Users: map[string]changeValues{"alice": {}}}
	before := applying(stays, changeProfile{Name: "q", Account: "two", Users: map[string]changeValues{"bob": {}}})
	before.Apply.Policy.Accounts = []string{"one", "two"}
	unmade := changeStore{Name: "B", Account: "two", Subjects: []string{"b.>"}, Settings: map[string]string{"manage": "false"}}
	before.Apply.Policy.Stores = append(before.Apply.Policy.Stores, unmade)
	after := applying(stays)
	after.Apply.Policy.Accounts = []string{"one"}
	return []changeStep{before, after}
}

func lineFitsOlderConsumer() []changeStep {
	admin := changeProfile{Name: "q", Admin: true, Users: map[string]changeValues{"alice": {}}}
	return []changeStep{
		applying(admin),
		{Stranger: &changeStranger{Stream: "A", Consumer: "w", Filter: "a.x.>", Style: changeStyle{Durable: true}}},
		applying(admin, consuming("a.x.>", false)),
		applying(admin, consuming("a.x.x", true)),
	}
}
