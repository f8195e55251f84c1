package resources_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/cotalctl/cotalctl/internal/core/contract/resources"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/matrix"
)

// policyOf declares a policy with the stream S and the bucket b. The text has its profiles, and may go on with users after a semicolon.
func policyOf(t *testing.T, text string) *resources.Space {
	t.Helper()
	profiles, users, listed := strings.Cut(text, ";")
	if text = "policy: p\nstreams: {S: {subjects: s.>}}\nbuckets: {b: {}}\nprofiles: {" + profiles + "}"; listed {
		text += "\nusers: {" + users + "}"
	}
	c := natstest.Must(matrix.ParsePolicy("policy.yaml", []byte(text)))(t)
	topology, _ := c.Topology("")
	return natstest.Must(resources.Declare(c, topology, c.Name, 1))(t)
}

func onStream(config resources.Config, filters ...any) resources.Existing {
	config["filter_subjects"] = filters
	return resources.Existing{Account: "main", Stream: resources.Config{"name": "S", "subjects": []any{"s.>"}}, Config: config}
}

func durable(name string, filters ...any) resources.Existing {
	return onStream(resources.Config{"name": name, "durable_name": name}, filters...)
}

func temporary(filters ...any) resources.Existing {
	return onStream(resources.Config{"name": "x7"}, filters...)
}

func watcher(inbox, keys string) resources.Existing {
	return resources.Existing{Account: "main", Stream: resources.Config{"name": "KV_b", "subjects": []any{"$KV.b.>"}},
		Config: resources.Config{"name": "x7", "deliver_subject": inbox + ".1", "filter_subject": "$KV.b." + keys}}
}

func elsewhere(c resources.Existing) resources.Existing { c.Account = "other"; return c }
func pulled(c resources.Existing) resources.Existing    { c.Pulled = true; return c }

const (
	ownKeys    = `w: {kv: {bucket: b, keys: "{user}.>"}}`
	ownPublic  = `w: {kv: {bucket: b, keys: "{user}.public.>"}}`
	rooms      = `w: {params: {user: token, rooms: list}, kv: {bucket: b, keys: "{rooms}.>"}}`
	sites      = `w: {params: {user: token, site: dotted}, kv: {bucket: b, keys: "{site}.data.>"}}`
	ownReader  = `r: {read: {stream: S, filter: "s.{user}.>"}}`
	euConsumer = `c: {consume: {stream: S, filter: s.eu.>}}`
)

func TestExcess(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, policy string
		consumer     resources.Existing
		want         subject.Pattern
	}{
		{"the filter of its line", euConsumer, durable("c", "s.eu.>"), ""},
		{"narrower than its line", euConsumer, durable("c", "s.eu.a"), ""},
		{"no filter means the whole stream", euConsumer, durable("c"), "s.>"},
		{"one filter of two", euConsumer, durable("c", "s.eu.>", "s.us.>"), "s.us.>"},
		{"a filter that the stream does not store", euConsumer, durable("c", "s.eu.>", "t.>"), ""},
		{"a line without a filter", `c: {consume: S}`, durable("c"), ""},
		{"the value in its name", `c: {consume: {stream: S, filter: "s.{id}.>"}}`, durable("c__a", "s.a.>"), ""},
		{"another value than in its name", `c: {consume: {stream: S, filter: "s.{id}.>"}}`, durable("c__a", "s.b.>"), "s.b.>"},
		{"in another account", euConsumer, elsewhere(durable("c")), ""},
		{"a durable that no user can pull", euConsumer, durable("old"), ""},
		{"a durable that a filtered reader can pull", ownReader, durable("old"), "s.>"},
		{"a durable of one reader, which the others can pull", ownReader, durable("old", "s.ann.>"), "s.ann.>"},
		{"a durable that a deny protects", ownReader + ", " + euConsumer, durable("c", "s.eu.>"), ""},
		{"a durable beside a reader of everything", `r: {read: S}`, durable("old"), ""},
		{"a temporary consumer of one reader", ownReader, temporary("s.ann.>"), ""},
		{"a temporary consumer that no reader could make", ownReader, temporary("s.>"), "s.>"},
		{"a temporary consumer that may be an admin's", ownReader + ", root: {admin: true}", temporary("s.>"), ""},
		{"a watcher of her keys", ownKeys, watcher("_INBOX_w.ann", "ann.>"), ""},
		{"a watcher of her neighbour's keys", ownKeys, watcher("_INBOX_w.ann", "bob.>"), "$KV.b.bob.>"},
		{"a watcher of more than her keys", ownPublic, watcher("_INBOX_w.ann", "ann.>"), "$KV.b.ann.>"},
		{"a watcher of another program", ownKeys, watcher("_INBOX.other", ">"), ""},
		{"a room of a minted user", rooms, watcher("_INBOX_w.ann", "board.>"), ""},
		{"all rooms", rooms, watcher("_INBOX_w.ann", "*.>"), "$KV.b.*.>"},
		{"a room of a listed user", rooms + "; w: {ann: {rooms: [board, lobby]}}", watcher("_INBOX_w.ann", "lobby.>"), ""},
		{"a room that a listed user lacks", rooms + "; w: {ann: {rooms: board}}", watcher("_INBOX_w.ann", "lobby.>"), "$KV.b.lobby.>"},
		{"a dotted value", sites, watcher("_INBOX_w.ann", "eu.berlin.data.>"), ""},
		{"more than a dotted value", sites, watcher("_INBOX_w.ann", "eu.berlin.>"), "$KV.b.eu.berlin.>"},
	} {
		if diff := cmp.Diff(tt.want, policyOf(t, tt.policy).Excess(tt.consumer)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestLost(t *testing.T) {
	t.Parallel()
	const nothing = `w: {publish: "a.{user}"}`
	narrowed := func(policy string) string { return strings.Replace(policy, `.>"`, `.public.>"`, 1) }
	for _, tt := range []struct {
		name, former, policy string
		consumer             resources.Existing
		want                 subject.Pattern
	}{
		{"no change", ownKeys, ownKeys, watcher("_INBOX_w.ann", "ann.>"), ""},
		{"a wider grant", ownPublic, ownKeys, watcher("_INBOX_w.ann", "ann.public.>"), ""},
		{"a token", ownKeys, ownPublic, watcher("_INBOX_w.ann", "ann.>"), "$KV.b.ann.>"},
		{"within the new grant", ownKeys, ownPublic, watcher("_INBOX_w.ann", "ann.public.>"), ""},
		{"never granted", ownKeys, ownPublic, watcher("_INBOX_w.ann", "bob.>"), ""},
		{"another program's inbox", ownKeys, ownPublic, watcher("_INBOX.other", "ann.>"), ""},
		{"a list", rooms, narrowed(rooms), watcher("_INBOX_w.ann", "board.>"), "$KV.b.board.>"},
		{"an unchanged list", rooms, rooms, watcher("_INBOX_w.ann", "board.>"), ""},
		{"a dotted value", sites, narrowed(sites), watcher("_INBOX_w.ann", "eu.berlin.data.>"), "$KV.b.eu.berlin.data.>"},
		{"a value that a user loses", rooms + "; w: {ann: {rooms: [a, b]}}", rooms + "; w: {ann: {rooms: b}}", watcher("_INBOX_w.ann", "a.>"), "$KV.b.a.>"},
		{"a value that she keeps", rooms + "; w: {ann: {rooms: [a, b]}}", rooms + "; w: {ann: {rooms: b}}", watcher("_INBOX_w.ann", "b.>"), ""},
		{"a removed line", ownKeys, nothing, watcher("_INBOX_w.ann", "ann.>"), "$KV.b.ann.>"},
		{"a removed profile has no users", ownKeys, `v: {publish: a}`, watcher("_INBOX_w.ann", "ann.>"), ""},
		{"a demoted admin", `w: {admin: true}`, `w: {publish: a}`, watcher("_INBOX_w", ">"), "$KV.b.>"},
		{"an admin who stays one", `w: {admin: true}`, `w: {admin: true}`, watcher("_INBOX_w", ">"), ""},
		{"a narrowed consume line", `c: {consume: S}`, euConsumer, durable("c"), "s.>"},
		{"a narrowed reader", ownReader, narrowed(ownReader), temporary("s.ann.>"), "s.ann.>"},
		{"a reader who can no longer pull", ownReader, `r: {publish: "a.{user}"}`, temporary("s.ann.>"), ""},
		{"a reader with an open pull", ownReader, `r: {publish: "a.{user}"}`, pulled(temporary("s.ann.>")), "s.ann.>"},
		{"a row that reaches consumers", `w: {rows: {api: CONSUMER.CREATE.>}}`, `w: {publish: a}`, watcher("_INBOX_w", ">"), "$KV.b.>"},
		{"a row that does not", `w: {rows: {publish: old.x}}`, `w: {publish: a}`, watcher("_INBOX_w", ">"), ""},
		{"the same names in another account", `c: {consume: S}`, euConsumer, elsewhere(durable("c")), ""},
		{"a renamed consumer", `c: {consume: S}`, `c: {consume: {stream: S, consumer: d, filter: s.eu.>}}`, durable("c"), ""},
		{"a renamed consumer with an open pull", `c: {consume: S}`, `c: {consume: {stream: S, consumer: d, filter: s.eu.>}}`, pulled(durable("c")), "s.>"},
	} {
		if diff := cmp.Diff(tt.want, policyOf(t, tt.policy).Lost(policyOf(t, tt.former), tt.consumer)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", tt.name, diff)
		}
	}
}
