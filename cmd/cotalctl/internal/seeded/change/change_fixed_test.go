//go:build integration

package change

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
)

// This file has the histories that every run plays, because random ones seldom meet their cases.

// TestRareHistories keeps the seeds that only a long run has drawn. They show their cases only without extras.
func TestRareHistories(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, target string
		play         func(*changeWorld, uint64)
		seed         uint64
	}{
		{"interest retention beside a watcher", "conf", (*changeWorld).playRandom, 80123},
		{"a stranger's consumer named like a leftover of another account", "conf", (*changeWorld).playRandom, 80147},
		{"a revocation beside another filter for a client's consumer", "nsc", (*changeWorld).playRandom, 90025},
		{"a stranger's consumer that an earlier line describes", "nsc", (*changeWorld).playRandom, 90035},
		{"a second account after the first was renamed", "conf", (*changeWorld).playRandom, 110010},
		{"a removed account without leftovers", "conf", (*changeWorld).playRandom, 130020},
		{"interest retention beside an unacknowledged message of an old filter", "conf", (*changeWorld).playRandom, 130045},
		{"a parameter returns to a user that nsc has added", "nsc", (*changeWorld).playRandom, 180048},
		{"a revocation beside a removed line of a work queue", "dir", (*changeWorld).playRandom, 180026},
		{"a stranger's consumer that fitted a line two policies ago", "dir", (*changeWorld).playRandom, 180033},
	} {
		t.Run(tt.name, func(t *testing.T) {
			play := func(w *changeWorld) {
				w.basic = true
				tt.play(w, tt.seed)
			}
			for _, failure := range changePlay(t, tt.target, map[string]int{}, play) {
				t.Errorf("%s\n%s", failure.kind, failure.log)
			}
		})
	}
}

// TestFixedHistories plays each history on every target.
func TestFixedHistories(t *testing.T) {
	t.Parallel()
	for name, history := range map[string][]changeStep{
		"a parameter returns":                          parameterReturns(false),
		"a parameter returns to a user from elsewhere": parameterReturns(true),
		"a user leaves beside a backlog":               userLeavesBesideBacklog(),
		"a subscriber moves to another account":        subscriberMoves(),
		"an account is removed":                        accountIsRemoved(),
		"a line fits an older consumer":                lineFitsOlderConsumer(),
		"an account returns to a watcher":              accountReturns(changeLine{Op: "read", Store: "B"}, false),
		"an account returns to a push durable":         accountReturns(changeLine{Op: "consume", Store: "B", Consumer: "w"}, true),
	} {
		for _, target := range changeTargetNames {
			t.Run(name+"/"+target, func(t *testing.T) { playStrictly(&guarantee.T{T: t}, target, history) })
		}
	}
}

func playStrictly(t *guarantee.T, target string, history []changeStep) {
	failures := changePlay(t, target, map[string]int{}, func(w *changeWorld) {
		for _, step := range changeCopy(history) {
			w.do(step)
		}
	})
	for _, failure := range failures {
		t.Violated("%s\n%s", failure.kind, failure.log)
	}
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
	returns := applying(publishing("c.{u}.x"))
	returns.Apply.Retries = []string{changeForceOnly}
	return []changeStep{
		applying(publishing("b.{u}.x")),
		{Mint: &changeMint{Profile: "p", Values: changeValues{"u": {"x"}}, Elsewhere: elsewhere}},
		applying(changeProfile{Name: "p"}),
		returns,
	}
}

func userLeavesBesideBacklog() []changeStep {
	return []changeStep{
		applying(consuming("a.x.>", true), changeProfile{Name: "q", Users: map[string]changeValues{"alice": {}, "bob": {}}}),
		{Publish: true},
		applying(changeProfile{Name: "p"}, changeProfile{Name: "q", Users: map[string]changeValues{"alice": {}}}),
	}
}

func subscriberMoves() []changeStep {
	subscribing := func(subject string) changeLine { return changeLine{Op: "subscribe", Filters: []string{subject}} }
	in := func(account string, line changeLine) changeStep {
		step := applying(changeProfile{Name: "p", Account: account, Lines: []changeLine{line}, Users: map[string]changeValues{"alice": {}}})
		step.Apply.Policy.Accounts = []string{"one", "two"}
		step.Apply.Retries = []string{changeForceOnly}
		return step
	}
	return []changeStep{
		in("one", subscribing("b.>")),
		{Open: &changeOpen{Profile: "p", Line: subscribing("b.>")}},
		in("two", subscribing("c.>")),
	}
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

// accountReturns leaves a push consumer in the second account. The policy then gives that name to its first account, so that no run
// looks into the second. At last the user comes back there without the line.
func accountReturns(line changeLine, durable bool) []changeStep {
	with := func(line changeLine, accounts ...string) changeStep {
		user := changeProfile{Name: "p", Account: accounts[len(accounts)-1], Users: map[string]changeValues{"bob": {}}, Lines: []changeLine{line}}
		user.Inbox = "shared" // so that only the earlier version tells whose consumer it is
		step := applying(user)
		step.Apply.Policy.Accounts = accounts
		step.Apply.Retries = []string{changeForce, changeDeleteConsumers}
		return step
	}
	first := with(line, "one", "two")
	first.Apply.Policy.Stores = append(first.Apply.Policy.Stores, changeStore{Name: "B", Account: "two", Subjects: []string{"b.>"}})
	other := changeLine{Op: "publish", Filters: []string{"c.x"}}
	open := changeStep{Open: &changeOpen{Profile: "p", Line: line, Style: changeStyle{Push: true, Durable: durable}}}
	return []changeStep{first, open, with(other, "two"), with(other, "one", "two")}
}

// TestAccountOfAStrangerReturns removes an account in which the policy owns nothing, and makes a further change before it returns.
func TestAccountOfAStrangerReturns(t *testing.T) {
	t.Parallel()
	steps := accountReturns(changeLine{Op: "read", Store: "B"}, false)
	steps[0].Apply.Policy.Stores[1].Settings = map[string]string{"manage": "false"}
	away := func(subject string) changeStep {
		step := applying(changeProfile{Name: "q", Lines: []changeLine{{Op: "publish", Filters: []string{subject}}}})
		step.Apply.Policy.Accounts = []string{"one"}
		step.Apply.Retries = []string{changeForce}
		return step
	}
	play := func(w *changeWorld) {
		admin := applying(changeProfile{Name: "root", Account: "two", Admin: true}) // in a space directory, the stranger is one of its users
		admin.Apply.Policy.Accounts = []string{"one", "two"}
		w.do(admin)
		for account := range w.outsiders {
			w.do(changeStep{Stranger: &changeStranger{Account: account, Stream: "B", Filter: "b.>"}})
		}
		for _, step := range changeCopy([]changeStep{steps[0], steps[1], away("c.x"), away("c.y"), steps[3]}) {
			w.do(step)
		}
	}
	for _, target := range changeTargetNames {
		t.Run(target, func(t *testing.T) {
			counts := map[string]int{}
			for _, failure := range changePlay(t, target, counts, play) {
				t.Errorf("%s\n%s", failure.kind, failure.log)
			}
			if counts["clients' consumers: watcher"] != 1 {
				t.Errorf("got %v, want one watcher", counts)
			}
		})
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
