package assess_test

import (
	"testing"

	"github.com/cotalctl/cotalctl/internal/core/apply/assess"
)

func adding(setting string) string { return withStream("«|"+setting+"»", "") }

func TestLowerLimit(t *testing.T) {
	const (
		holds = " (it holds 10 messages)"
		aged  = " (it holds 10 messages, the oldest from 4h ago)"
		sized = " (it holds 10 messages in 1000 B)"
	)
	full := observed(ten)
	fifthStays := answered(firstKept, assess.Answer{First: 5})
	gaps := func(c *assess.Change) { c.Stores[0].Gaps = 2 }
	byFlag := func(c *assess.Change) { c.Stores[0].Asked = []string{"max_age"} }
	runCases(t, harms, []policyCase{
		{"count", adding("max_msgs: 9"), seen{full}, lines{"deletes S: the new max_msgs deletes 1 message" + holds}},
		{"count fits", adding("max_msgs: 10"), seen{full}, lines{"note S: the new max_msgs deletes nothing now" + holds}},
		{"higher", withStream("max_msgs: «10|11»", ""), seen{full}, nil},
		{"lifted", withStream("«max_age: 5h|»", ""), seen{full}, nil},
		{"empty stream", adding("max_msgs: 1"), seen{observed(nil)}, nil},
		{"only for new messages", adding("max_msg_size: 50"), seen{full}, nil},
		{"the run is over", adding("max_msgs: 9"), seen{full, at(assess.Done)}, nil},
		{"size", adding("max_bytes: 750"), seen{full}, lines{"deletes S: the new max_bytes deletes about 3 messages" + sized}},
		{"size fits", adding("max_bytes: 1000"), seen{full}, lines{"note S: the new max_bytes deletes nothing now" + sized}},
		{"history", adding("max_msgs_per_subject: 2"), seen{full},
			lines{"deletes S: the new max_msgs_per_subject deletes 6 messages" + holds}},
		{"history fits", adding("max_msgs_per_subject: 7"), seen{full},
			lines{"note S: the new max_msgs_per_subject deletes nothing now" + holds}},
		{"history is not known", adding("max_msgs_per_subject: 1"), seen{full, uncounted},
			lines{"deletes S: the new max_msgs_per_subject deletes up to 8 messages" + holds}},
		{"history of a bucket", "buckets: {b: {history: «10|1»}}\nprofiles: {p: {kv: b}}", seen{observed(counts{"$KV.b.key": 10})},
			lines{"deletes b: the new history deletes 9 messages" + holds}},
		{"all are too old", adding("max_age: 1h"), seen{full}, lines{"deletes S: the new max_age deletes 10 messages" + aged}},
		{"none is too old", adding("max_age: 5h"), seen{full}, lines{"note S: the new max_age deletes nothing now" + aged}},
		{"some are too old", adding("max_age: 3h"), seen{full, fifthStays}, lines{"deletes S: the new max_age deletes 4 messages" + aged}},
		{"some may be gone", adding("max_age: 3h"), seen{full, fifthStays, gaps},
			lines{"deletes S: the new max_age deletes up to 4 messages" + aged}},
		{"ages are not known", adding("max_age: 3h"), seen{full}, lines{"deletes S: the new max_age deletes up to 10 messages" + aged}},
		{"too old during the run", adding("max_age: 14430s"), seen{full},
			lines{"deletes S: the new max_age deletes up to 10 messages" + aged}},
		{"a flag states it", adding("max_age: 1h"), seen{full, byFlag}, lines{"note S: the new max_age deletes 10 messages" + aged}},
		{"a flag states another", adding("max_msgs: 9"), seen{full, byFlag}, lines{"deletes S: the new max_msgs deletes 1 message" + holds}},
	})
}

// An interest stream keeps only the messages that some consumer has not acknowledged.
func TestNewRetention(t *testing.T) {
	deletes := func(n string) lines {
		return lines{"deletes S: the new retention deletes " + n + " messages (it holds 10 messages)"}
	}
	harmless := lines{"note S: the new retention deletes nothing now (it holds 10 messages)"}
	ofA := durable{name: "a", filters: "s.a", pending: 3}
	ofB := durable{name: "b", filters: "s.b", pending: 7}
	policy := adding(interest)
	runCases(t, harms, []policyCase{
		{"no consumer", policy, seen{observed(ten)}, deletes("10")},
		{"some were processed", policy, seen{someWait}, deletes("6")},
		{"none was acknowledged", policy, seen{working}, harmless},
		{"a subject has no consumer", policy, seen{observed(ten, ofA)}, deletes("up to 7")},
		{"each has one", policy, seen{observed(ten, ofA, ofB)}, harmless},
		{"two may wait for the same", policy, seen{observed(ten, ofB, durable{name: "all", done: 5, pending: 5})}, deletes("up to 3")},
		{"the consumers are not known", policy, seen{observed(ten), unlisted}, deletes("up to 10")},
		{"back to limits", withStream("retention: «interest|limits»", ""), seen{observed(ten)}, nil},
	})
}

func TestLastingSettings(t *testing.T) {
	const fewer = "streams: {S: {subjects: [s.a«, s.b|»]}}\nprofiles: {p: {publish: s.a}}"
	full := observed(ten)
	transform := adding("subject_transform: {src: s.>, dest: t.>}")
	ofContract := func(c *assess.Change) { c.Revertible = false }
	runCases(t, harms, []policyCase{
		{"sealed", adding("sealed: true"), seen{full},
			lines{"deletes S: sealing cannot be undone: the stream will never store or remove a message again (it holds 10 messages)"}},
		{"asked for", adding("deny_purge: true"), seen{full}, lines{"note S: the new deny_purge cannot be undone"}},
		{"on an adopted stream", adding("deny_purge: true"), seen{full, adopted}, lines{"deletes S: the new deny_purge cannot be undone"}},
		{"no way back is promised", adding("deny_purge: true"), seen{full, adopted, ofContract},
			lines{"note S: the new deny_purge cannot be undone"}},
		{"can be undone", adding("allow_direct: true"), seen{full, adopted}, nil},
		{"an adopted stream loses a subject", fewer, seen{full, adopted}, lines{"deletes S: would no longer store all of s.b"}},
		{"it has never stored a message", fewer, seen{observed(nil), adopted}, lines{"deletes S: would no longer store all of s.b"}},
		{"a contract takes subjects from a used one", fewer, seen{full, adopted, ofContract}, lines{"deletes S: would no longer store all of s.b"}},
		{"a contract takes them from an unused one", fewer, seen{observed(nil), adopted, ofContract}, lines{"note S: would no longer store all of s.b"}},
		{"an own stream loses a subject", fewer, seen{full}, nil},
		{"transform", transform, seen{full},
			lines{"note S: its stored messages keep their subjects, so a filter for the new ones passes them over"}},
		{"transform of an empty stream", transform, seen{observed(nil)}, nil},
	})
}

// With discard: new, a server keeps the messages that are above a limit on the size.
func TestDiscard(t *testing.T) {
	const (
		holds   = " (it holds 10 messages)"
		refuses = " deletes nothing, but it refuses new messages until it is below that" + holds
	)
	full := seen{observed(ten)}
	staysNew := func(limit string) string { return withStream("discard: new«|, "+limit+"»", "") }
	turnsOld := func(limit string) string { return withStream("discard: «new|old», "+limit, "") }
	noWayBack := func(c *assess.Change) { c.Revertible = false }
	runCases(t, harms, []policyCase{
		{"new, above the count", staysNew("max_msgs: 9"), full, lines{"deletes S: the new max_msgs" + refuses}},
		{"new, above the size", staysNew("max_bytes: 999"), full, lines{"deletes S: the new max_bytes" + refuses}},
		{"new, within", staysNew("max_msgs: 11"), full, lines{"note S: the new max_msgs deletes nothing now" + holds}},
		{"new, no way back is promised", staysNew("max_msgs: 9"), seen{observed(ten), noWayBack}, lines{"note S: the new max_msgs" + refuses}},
		{"new, history", staysNew("max_msgs_per_subject: 2"), full, lines{"deletes S: the new max_msgs_per_subject deletes 6 messages" + holds}},
		{"old, above the count", turnsOld("max_msgs: 8"), full, lines{"deletes S: with discard: old, its max_msgs deletes 2 messages" + holds}},
		{"old, above the size", turnsOld("max_bytes: 750"), full,
			lines{"deletes S: with discard: old, its max_bytes deletes about 3 messages (it holds 10 messages in 1000 B)"}},
		{"old, within", turnsOld("max_msgs: 10"), full, nil},
		{"old, raised enough", turnsOld("max_msgs: «5|10»"), full, nil},
		{"old, raised too little", turnsOld("max_msgs: «5|8»"), full,
			lines{"deletes S: with discard: old, its max_msgs deletes 2 messages" + holds}},
		{"old, lowered", turnsOld("max_msgs: «9|8»"), full, lines{"deletes S: the new max_msgs deletes 2 messages" + holds}},
	})
}

func TestTurnedAway(t *testing.T) {
	const feed = "; that concerns feed [stops feed]"
	full := seen{observed(ten)}
	runCases(t, flows, []policyCase{
		{"larger messages", withStream("«|max_msg_size: 50»", ""), full, lines{"note S: refuses messages above 50 bytes from now on" + feed}},
		{"a higher limit", withStream("max_msg_size: «50|60»", ""), full, nil},
		{"a tiny stream", withStream("«|max_bytes: 2000»", ""), full, lines{"note S: keeps no message above 2000 bytes from now on" + feed}},
		{"a limit with discard: new", withStream("discard: new«|, max_msgs: 11»", ""), full,
			lines{"note S: with discard: new, it refuses new messages whenever it is at a limit" + feed}},
		{"consumers", withStream("«|max_consumers: 2»", "w: {consume: S}"), full, lines{
			"note S: beyond 2 consumers, creating one fails, also for a new user, a watcher or a read of history; that concerns w [stops w]"}},
	})
}
