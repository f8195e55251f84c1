package assess_test

import (
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply/assess"
)

var (
	howMany = assess.Question{Place: streamS, About: assess.Counts}
	// lostWait asks whether s.b has a message after the six that someWait has processed.
	lostWait = assess.Question{Place: streamS, About: assess.FirstAfter, After: 6, Subjects: "s.b"}
	// firstKept asks for the first message that a max_age of three hours keeps for another minute.
	firstKept = assess.Question{Place: streamS, About: assess.FirstSince, Since: now.Add(time.Minute - 3*time.Hour)}
)

func TestUnknownIsAtRisk(t *testing.T) {
	const mayWait = " S/w: messages may wait for it and lose their reader: "
	atRisk := lines{"deletes" + mayWait + "they could not be counted"}
	bound := lines{"deletes S/w: with the narrower filter, up to 4 waiting messages lose their reader"}
	onlyListed := func(account string) func(*assess.Change) {
		return func(c *assess.Change) { c.Listed = []string{account} }
	}
	plain := withStream(limits, removed)
	runCases(t, harms, []policyCase{
		{"nothing was seen", plain, nil, atRisk},
		{"offline", plain, seen{offline}, lines{"note" + mayWait + "without a server, nobody counts them"}},
		{"another account was listed", plain, seen{onlyListed("other")}, atRisk},
		{"the stream does not exist", plain, seen{onlyListed("main")}, nil},
		{"the consumers were not listed", plain, seen{observed(ten), unlisted}, atRisk},
		{"those of an empty stream were not", plain, seen{observed(nil), unlisted}, nil},
		{"another domain", withStream("manage: false, domain: hub", removed), seen{onlyListed("main")},
			lines{"note" + mayWait + "they could not be counted"}},
		{"the line stays", withStream(limits, "w: {consume: S«, publish: x|»}"), nil, nil},
		{"a line is added", withStream(queue, "«|w: {consume: S}»"), nil, nil},
		{"a line is replaced", withStream(limits, replaced), nil, atRisk},
		{"a client narrows on an interest stream", withStream(interest, clientNarrows), nil, atRisk},
		{"a client widens on a work queue", withStream(queue, clientWidens), nil, atRisk},
		{"a client narrows where messages stay", withStream(limits, clientNarrows), nil, nil},
		{"a client narrows on an unmanaged stream", withStream("manage: false", clientNarrows), nil, atRisk},
		{"a client widens on an interest stream", withStream(interest, clientWidens), nil, nil},
		{"the run is over", plain, seen{at(assess.Done)}, nil},
		{"subjects are not counted", withStream(limits, narrowed), seen{someWait, uncounted}, bound},
		{"not counted, but none is stored", withStream(limits, narrowed),
			seen{observed(ten, durable{name: "w", filters: "s.a s.c", pending: 3}), uncounted,
				answered(assess.Question{Place: streamS, About: assess.Holds, Subjects: "s.c", Except: "s.a"}, assess.Answer{None: true})}, nil},
		{"the server does not say which wait", withStream(limits, narrowed), seen{someWait, answered(lostWait, assess.Answer{})}, bound},
		{"only kept subjects wait", withStream(limits, narrowed), seen{someWait, answered(lostWait, assess.Answer{None: true})}, nil},
	})
}

func TestOpenQuestions(t *testing.T) {
	type open = []assess.Question
	for _, c := range []struct {
		name, policy string
		seen         seen
		want         open
	}{
		{"an unrelated edit", withStream(limits, "w: {consume: S, publish: «x|z»}"), seen{someWait, uncounted}, nil},
		{"the consumer has the figure", withStream(limits, removed), seen{someWait, uncounted}, nil},
		{"no server to ask", withStream(limits, narrowed), nil, nil},
		{"none waits", withStream(limits, narrowed), seen{noneWait, uncounted}, nil},
		{"all wait", withStream(limits, narrowed), seen{allWait}, nil},
		{"some wait", withStream(limits, narrowed), seen{someWait}, open{lostWait}},
		{"a failed question is not repeated", withStream(limits, narrowed), seen{someWait, answered(lostWait, assess.Answer{})}, nil},
		{"history", withStream("«|max_msgs_per_subject: 5»", ""), seen{observed(ten), uncounted}, open{howMany}},
		{"history that none can exceed", withStream("«|max_msgs_per_subject: 9»", ""), seen{observed(ten), uncounted}, nil},
		{"some are too old", withStream("«|max_age: 3h»", ""), seen{observed(ten)}, open{firstKept}},
		{"all are too old", withStream("«|max_age: 1h»", ""), seen{observed(ten)}, nil},
	} {
		t.Run(c.name, func(t *testing.T) {
			equal(t, c.want, slice.AppendNew(nil, c.seen.of(changeOf(t, c.policy)).Harms().Open...))
		})
	}
}
