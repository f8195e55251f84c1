package assess_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/core/apply/assess"
	"github.com/cotalctl/cotalctl/internal/core/audit/travel"
	"github.com/cotalctl/cotalctl/internal/core/provision/jsplan"
)

// Edits of a profile w. apply sets the filters of a line with create: false, and the client those of any other.
const (
	removed       = "w: {publish: x«, consume: S|»}"
	replaced      = "w: {consume: {stream: S, consumer: «w|v»}}"
	narrowed      = "w: {consume: {stream: S, create: false, filter: «s.>|s.a»}}"
	widened       = "w: {consume: {stream: S, create: false, filter: «s.a|s.>»}}"
	clientNarrows = "w: {consume: {stream: S, filter: «s.>|s.a»}}"
	clientWidens  = "w: {consume: {stream: S, filter: «s.a|s.>»}}"
)

var (
	ten      = counts{"s.a": 3, "s.b": 7}
	allWait  = observed(ten, durable{name: "w", filters: "s.>", pending: 10})
	someWait = observed(ten, durable{name: "w", filters: "s.>", done: 6, pending: 4})
	noneWait = observed(ten, durable{name: "w", filters: "s.>", done: 10})
	working  = observed(ten, durable{name: "w", filters: "s.>", unacked: 2, pending: 8})
)

func TestRemovedLine(t *testing.T) {
	foreign := func(c *assess.Change) { c.Stores[0].Consumers[0].Ours = false }
	reverts := func(ago time.Duration) func(*assess.Change) {
		return func(c *assess.Change) { c.Reverts = now.Add(-ago) }
	}
	plain := withStream(limits, removed)
	stranded := lines{"deletes S/w: 10 waiting messages lose their reader"}
	noted := lines{"note S/w: 10 waiting messages lose their reader"}
	runCases(t, harms, []policyCase{
		{"messages wait", plain, seen{allWait}, stranded},
		{"unacknowledged ones count", plain, seen{working}, stranded},
		{"one waits", plain, seen{observed(ten, durable{name: "w", done: 9, pending: 1})},
			lines{"deletes S/w: 1 waiting message loses its reader"}},
		{"none waits", plain, seen{noneWait}, nil},
		{"another line goes", withStream(limits, "w: {consume: S«, publish: x|»}"), seen{allWait}, nil},
		{"with its profile", withStream(limits, "«w: {consume: S}|»"), seen{allWait}, stranded},
		{"with its stream", "«streams: {S: {subjects: s.>}}|»\nprofiles: {" + removed + "}", seen{allWait}, stranded},
		{"in a renamed account", plain + "accounts: [«east|west»]", seen{allWait}, stranded},
		{"only the account is renamed", withStream(limits, "w: {consume: S}") + "accounts: [«east|west»]", seen{allWait}, nil},
		{"another profile shares it", withStream(limits, removed+", v: {consume: {stream: S, consumer: w}}"), seen{allWait}, nil},
		{"another program made it", plain, seen{allWait, foreign}, noted},
		{"a listed user reads another program's", plain + "users: {w: [ann]}", seen{allWait, foreign}, stranded},
		{"revert, no message since", plain, seen{allWait, reverts(time.Hour)}, noted},
		{"revert, messages since", plain, seen{allWait, reverts(3 * time.Hour)}, stranded},
		{"never created", plain, seen{observed(ten)}, lines{"note S/w: does not exist yet: 10 waiting messages lose their reader"}},
		{"never created on a work queue", withStream(queue, removed), seen{observed(ten)},
			lines{"deletes S/w: does not exist yet: 10 waiting messages lose their reader"}},
		{"never created on an empty work queue", withStream(queue, removed), seen{observed(nil)}, nil},
		{"the last user goes", withStream(limits, "w: {consume: S}") + "users: {«w: [ann]|»}", seen{allWait},
			lines{"note S/w: 10 waiting messages lose their reader until it has a user again"}},
		{"one of two users goes", withStream(limits, "w: {consume: S}") + "users: {w: [ann«, bob|»]}", seen{allWait}, nil},
	})
}

func TestNewConsumer(t *testing.T) {
	const (
		begins = "note S/v: is new, and begins with 10 stored messages"
		again  = "deletes S/w: v takes its place and gets up to 6 processed messages again; to keep the position, "
		kept   = "w: {consume: {stream: S, create: false}}"
	)
	caughtUp := observed(ten, durable{name: "w", done: 6, pending: 4}, durable{name: "v", done: 6, pending: 4})
	runCases(t, harms, []policyCase{
		{"repeats", withStream(limits, replaced), seen{someWait}, lines{begins, again + "write consumer: w"}},
		{"nothing was processed", withStream(limits, replaced), seen{allWait}, lines{begins}},
		{"returns under another name", withStream(limits, "w: {publish: x«|, consume: {stream: S, consumer: v}»}"), seen{someWait}, lines{begins}},
		{"the second of two repeats", withStream(limits, "w: {consume: «S|[{stream: S, consumer: u, filter: s.c}, {stream: S, consumer: v}]»}"),
			seen{someWait}, lines{begins, again + "write consumer: w"}},
		{"has caught up", withStream(limits, replaced), seen{caughtUp}, nil},
		{"rename without was", withStream(limits, "«w|v»: {consume: S}"), seen{someWait},
			lines{begins, again + "give profile v was: w, or its line consumer: w", "note S/w: leaves 4 waiting messages to a new consumer"}},
		{"rename with was", withStream(limits, "«w|v»: {consume: S«|, was: w»}"), seen{someWait}, nil},
		{"takes over a work queue", withStream(queue, replaced), seen{allWait}, lines{begins}},
		{"from a busy worker", withStream(queue, replaced), seen{working},
			lines{begins, "deletes S/w: the other consumer gets up to 2 unacknowledged messages again"}},
		{"from a busy worker in a run that has begun", withStream(queue, replaced), seen{working, at(assess.Granted)},
			lines{begins, "note S/w: the other consumer gets up to 2 unacknowledged messages again"}},
		{"takes over a part", withStream(queue, "w: {consume: {stream: S«|, consumer: v, filter: s.a»}}"), seen{allWait},
			lines{"note S/v: is new, and begins with 3 stored messages", "deletes S/w: 7 waiting messages lose their reader"}},
		{"on an empty stream", withStream(limits, "«|v: {consume: S}»"), seen{observed(nil)}, nil},
		{"comes late to an interest stream", withStream(interest, "«|v: {consume: S}»"), seen{observed(nil)},
			lines{"note S/v: the stream keeps no message for it until its client creates it; with create: false, apply does that now"}},
		{"comes in time to an interest stream", withStream(interest, "«|"+kept+"»"), seen{observed(nil)}, nil},
		{"was deleted by hand", withStream(limits, kept), seen{observed(ten)},
			lines{"note S/w: is created anew, and begins with 10 stored messages, processed or not"}},
		{"a work queue holds nothing processed", withStream(queue, kept), seen{observed(ten)}, nil},
		{"still exists", withStream(limits, kept), seen{observed(ten, durable{name: "w", done: 10})}, nil},
	})
}

func TestNarrowerFilter(t *testing.T) {
	const (
		stranded = " S/w: with the narrower filter, 7 waiting messages lose their reader"
		deleted  = "deletes S/w: the narrower filter deletes 7 waiting messages, unless another consumer wants them"
	)
	left := func(c *assess.Change) { c.Stores[0].Consumers[0].Left = true }
	runCases(t, harms, []policyCase{
		{"strands", withStream(limits, narrowed), seen{allWait}, lines{"deletes" + stranded}},
		{"deletes", withStream(interest, narrowed), seen{allWait}, lines{deleted}},
		{"none waits", withStream(limits, narrowed), seen{noneWait}, nil},
		{"only kept subjects are stored", withStream(interest, narrowed),
			seen{observed(counts{"s.a": 3}, durable{name: "w", pending: 3})}, nil},
		{"unacknowledged ones come again", withStream(limits, narrowed), seen{observed(ten, durable{name: "w", unacked: 10})}, nil},
		{"a client strands", withStream(limits, clientNarrows), seen{allWait}, lines{"note" + stranded}},
		{"a client deletes", withStream(interest, clientNarrows), seen{allWait}, lines{deleted}},
		{"a new consumer gets the rest", withStream(interest, narrowed+"«|, v: {consume: {stream: S, create: false, filter: s.b}}»"),
			seen{allWait},
			lines{"note S/v: is new, and begins with 7 stored messages", "note S/w: leaves 7 waiting messages to a new consumer"}},
		{"the new consumer comes too late", withStream(interest, narrowed+"«|, v: {consume: {stream: S, filter: s.b}}»"), seen{allWait},
			lines{strings.Replace(deleted, "7", "up to 7", 1), "note S/v: is new, and begins with up to 7 stored messages",
				"note S/v: the stream keeps no message for it until its client creates it; with create: false, apply does that now"}},
		{"it had no reader", withStream(limits, narrowed), seen{allWait, left},
			lines{"note S/w: the new filter passes over 7 stored messages from the time without a reader"}},
		{"it had no reader on an interest stream", withStream(interest, narrowed), seen{allWait, left},
			lines{"deletes S/w: the new filter deletes up to 7 messages from the time without a reader"}},
		{"never created", withStream(limits, clientNarrows), seen{observed(ten)},
			lines{"note S/w: does not exist yet: with the narrower filter, 7 waiting messages lose their reader"}},
	})
}

func TestWiderFilter(t *testing.T) {
	const (
		passes   = " S/w: keeps its position, and so passes over up to 7 stored messages of its new subjects"
		goesBack = "note S/w: goes back for 7 stored messages of its new subjects; one that is unacknowledged at that moment comes again"
	)
	idle := durable{name: "w", filters: "s.a", pending: 3}
	adopts := func(c *assess.Change) { c.Stores[0].Steps["w"].Ownership = jsplan.Adopted }
	onlyOld := observed(counts{"s.a": 3}, idle)
	runCases(t, harms, []policyCase{
		{"keeps its position", withStream(limits, widened), seen{observed(ten, idle)}, lines{"note" + passes}},
		{"no new subject is stored", withStream(limits, widened), seen{onlyOld}, nil},
		{"adopted", withStream(limits, widened), seen{onlyOld, adopts}, lines{"widens S/w: its present readers would also get s.>"}},
		{"goes back", withStream(queue, widened), seen{observed(ten, idle)}, lines{goesBack}},
		{"goes back while busy", withStream(queue, widened), seen{observed(ten, durable{name: "w", filters: "s.a", unacked: 3})},
			lines{goesBack, "deletes S/w: going back delivers up to 3 unacknowledged messages again"}},
		{"nothing to go back for", withStream(queue, widened), seen{onlyOld}, nil},
		{"a client cannot go back", withStream(queue, clientWidens), seen{observed(ten, idle)}, lines{
			"deletes" + passes + ", which the server may delete; to get them, give the consumer a new name in this change",
			"note S/w: it can lose messages of its new subjects until its client sets the filter; with create: false, apply does that now"}},
		{"goes back for those of another", withStream(queue, widened+"«, v: {consume: {stream: S, filter: s.b}}|»"),
			seen{observed(ten, idle, durable{name: "v", filters: "s.b", pending: 7})},
			lines{goesBack, "note S/v: leaves 7 waiting messages to another consumer"}},
	})
}

func TestMaxDeliver(t *testing.T) {
	policy := func(setting string) string {
		return withStream(limits, "w: {consume: {stream: S, create: false, filter: s.>«|, "+setting+"»}}")
	}
	runCases(t, harms, []policyCase{
		{"lower", policy("max_deliver: 1"), seen{working},
			lines{"deletes S/w: with the lower max_deliver it can give up on up to 2 unacknowledged messages"}},
		{"none is unacknowledged", policy("max_deliver: 1"), seen{allWait}, nil},
		{"no limit", policy("max_deliver: -1"), seen{working}, nil},
	})
}

func TestConsumersOfOneLine(t *testing.T) {
	tenants := func(n uint64) seen {
		var all []durable
		for i := range n {
			all = append(all, durable{name: fmt.Sprint("w__t", i), filters: fmt.Sprint("s.t", i), pending: 50})
		}
		return seen{observed(counts{"s.t0": 50 * n}, all...), uncounted}
	}
	policy := withStream(limits, `«w: {consume: {stream: S, filter: "s.{id}"}}|»`)
	const lose = " waiting messages lose their reader"
	runCases(t, harms, []policyCase{
		{"few", policy, tenants(2), lines{"deletes S/w__t0: 50" + lose, "deletes S/w__t1: 50" + lose}},
		{"many", policy, tenants(21), lines{"deletes S/w__{id}: 1,050" + lose + " (21 consumers)"}},
	})
}

func TestMQTTSessions(t *testing.T) {
	policy := func(topics string) string {
		return withStream(limits, "lamp: {connection_types: mqtt, subscribe: "+topics+"}")
	}
	session := func(waiting uint64) func(*assess.Change) {
		return func(c *assess.Change) {
			observed(ten, durable{name: "session", filters: "$MQTT.msgs.home.>", pending: waiting})(c)
			c.Stores[0].Stream = assess.MQTTQueue
		}
	}
	const lose = " lamp: MQTT sessions lose up to 5 waiting messages with their subscriptions"
	part := policy("«home.>|home.hall»")
	runCases(t, harms, []policyCase{
		{"a part stays", part, seen{session(5)}, lines{"deletes" + lose + ", also of topics that stay granted"}},
		{"no part stays", policy("«home.>|garden»"), seen{session(5)}, lines{"note" + lose}},
		{"another topic goes", policy("[home.>«, garden|»]"), seen{session(5)}, nil},
		{"none waits", part, seen{session(0)}, nil},
		{"no session", part, seen{observed(nil)}, nil},
		{"unseen", part, nil,
			lines{"deletes lamp: MQTT sessions may lose waiting messages with their subscriptions: they could not be counted"}},
		{"unseen and wider", policy("«home.hall|home.>»"), nil, nil},
	})
}

// TestCopies has what the judge on real servers does not draw.
func TestCopies(t *testing.T) {
	policy := func(streams, profiles string) string {
		return "streams: {S: {subjects: s.>, «" + streams + "}}\nprofiles: {feed: {publish: s.>}, " + profiles + "}\n"
	}
	created := func(c *assess.Change) {
		declared := c.Next.Shape.Declares("A")
		c.Stores = append(c.Stores, &assess.Store{Place: c.Next.Places()[declared.ID], Store: &jsplan.Store{Declared: declared.Config}, Label: "A",
			ConsumersKnown: true})
	}
	on := func(release string) func(*assess.Change) {
		return func(c *assess.Change) { c.Stores[0].Release = release }
	}
	archivedQueue := policy(queue+"|"+queue+"}, A: {sources: S»", "w: {consume: S}")
	archivedRollups := policy("allow_rollup_hdrs: true|allow_rollup_hdrs: true}, A: {sources: S»", "")
	const allowsRollups = "streams: {S: {subjects: s.>, allow_rollup_hdrs: true}, A: {sources: S, allow_rollup_hdrs: «false|true»}}\n" +
		"profiles: {feed: {publish: s.>}}\n"
	// The first store is the copy A, and its origin S has some messages more.
	behind := func(more uint64) func(*assess.Change) {
		return func(c *assess.Change) {
			stored := counts{"s.a": c.Stores[0].Messages + more}
			fill(c.Stores[1].Store, stored)
			c.Answers[assess.Question{Place: c.Stores[1].Place, About: assess.Counts}] = assess.Answer{Counts: stored}
		}
	}
	const rollsUp = "note A: a message of S with the header Nats-Rollup deletes messages here too"
	runCases(t, harms, []policyCase{
		{"a rollup that waits is let in", allowsRollups, seen{observed(ten), behind(2), on("2.12.15")},
			lines{rollsUp, "deletes A: if S holds a rollup, that deletes up to 10 messages"}},
		{"the copy has caught up", allowsRollups, seen{observed(ten), behind(0), on("2.12.15")}, lines{rollsUp}},
		{"no rollup waits on a newer server", allowsRollups, seen{observed(ten), behind(2), on("2.14.0")}, lines{rollsUp}},
		{"a copy takes rollups", archivedRollups, seen{observed(ten), created, on("2.14.0")}, nil},
		{"an older server refuses them", archivedRollups, seen{observed(ten), created, on("2.12.15")},
			lines{"note A: before nats-server 2.14, it copies no message of S with the header Nats-Rollup, and can stop at the first"}},
		{"a worker holds its jobs", archivedQueue, seen{allWait, created, on("2.14.0")}, nil},
		{"an older server takes them", archivedQueue, seen{allWait, created, on("2.12.15")}, lines{
			"deletes S: A acknowledges what it copies, so the queue deletes up to 10 messages that no consumer holds",
			"deletes S: before nats-server 2.14, A takes its jobs, so that they no longer reach its workers, " +
				"and no request to create a consumer succeeds [stops w]"}},
		{"a copy for smaller messages", policy(limits+"|"+limits+"}, A: {sources: S, max_msg_size: 10»", ""), seen{observed(ten), created},
			lines{"note A: stops copying from S at the first message that is above its max_msg_size"}},
	})
}

// TestLongPast has streams with more routes than a short history gives them.
func TestLongPast(t *testing.T) {
	// A has ten messages and a mark of former routes, and so has each of its sources.
	marked := func(mark string) func(*assess.Change) {
		return func(c *assess.Change) {
			for _, s := range c.Stores {
				fill(s.Store, ten)
				c.Answers[assess.Question{Place: s.Place, About: assess.Counts}] = assess.Answer{Counts: ten}
			}
			c.Stores[0].Actual["metadata"] = map[string]any{jsplan.FormerMark: mark}
		}
	}
	const (
		profiles = "}\nprofiles: {feed: {publish: s.>}}\n"
		gains    = "streams: {S: {subjects: s.>}, A: {subjects: a«|, sources: S, duplicate_window: 0s»}" + profiles
		crowded  = "streams: {S: {subjects: s.>}, B: {mirror: S}, C: {mirror: S}, D: {mirror: S}, E: {mirror: S}, F: {mirror: S}, " +
			"A: {sources: [B, C, D, E«|, F»], duplicate_window: 0s}" + profiles
	)
	newer := func(c *assess.Change) { c.Stores[1].Oldest = now }
	holds := func(stream string, stored counts) func(*assess.Change) {
		return answered(assess.Question{Place: travel.Place{Account: "main", Stream: stream}, About: assess.Counts}, assess.Answer{Counts: stored})
	}
	unknown := lines{"deletes A: may get up to 10 messages a second time: it has the same subjects as S, by a route that is not known"}
	runCases(t, harms, []policyCase{
		{"the stream has captured the subjects itself", gains, seen{observed(ten), marked(`[{"subjects":["s.>"]}]`)}, nil},
		{"they came by a route that is not known", gains, seen{observed(ten), marked(`[]`)}, unknown},
		{"they came from another account", gains, seen{observed(ten), marked(`[{"sources":[{"name":"X","external":{"api":"x"}}]}]`)}, nil},
		{"the new source has only newer messages", gains, seen{observed(ten), marked(`[]`), newer}, nil},
		{"it has other subjects", gains, seen{observed(ten), marked(`[]`), holds("A", counts{"s.c": 10})}, nil},
		{"its own are unexplained", gains, seen{observed(ten), marked(`[]`), holds("A", counts{"a": 10}), holds("S", counts{"a": 10})}, unknown},
		{"the subjects are too many to list", gains, seen{observed(ten), marked(`[]`), holds("A", nil)}, unknown},
		{"a fifth route from one origin", crowded, seen{observed(ten), marked(`[]`)}, lines{
			"deletes A: gets up to 10 messages a second time: the messages of S reach it twice", "note A: new messages of S reach it twice"}},
	})
}
