package checks_test

import (
	"slices"
	"testing"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
)

var jetstreamFixtures = []Fixture{
	conveys("A014", "bare", "CONSUMER.CREATE.S", "CONSUMER.CREATE.S"),
	conveys("A014", "several filters", "CONSUMER.CREATE.S.c", "CONSUMER.CREATE.S.c"),
	conveys("A014", "filter >", "CONSUMER.CREATE.S.c.>", "CONSUMER.CREATE.S.c.>"),
	conveys("A014", "filter *", "CONSUMER.CREATE.S.c.*", "CONSUMER.CREATE.S.c.>", "A006"),
	{Name: "a domain's API", Code: "A014", Edit: PubAllow("$JS.hub.API.CONSUMER.CREATE.S"), Also: Excess(),
		Entry: "$JS.hub.API.CONSUMER.CREATE.S", Witness: "$JS.hub.API.CONSUMER.CREATE.S"},
	passes("A014", "one filter", api("CONSUMER.CREATE.S.c.orders.>")),
	{Name: "the open filter denied, *.> open", Code: "A014", Edit: Edits(api("CONSUMER.CREATE.S.c.>"),
		PubDeny("$JS.API.CONSUMER.CREATE.S.c.*")), Also: Excess(),
		Entry: "$JS.API.CONSUMER.CREATE.S.c.>", Witness: "$JS.API.CONSUMER.CREATE.S.c.another.>"},
	{Name: "a filter denied, a wider one open", Code: "A014", Edit: Edits(api("CONSUMER.CREATE.S.c.o.>"),
		PubDeny("$JS.API.CONSUMER.CREATE.S.c.o.secret")),
		Also: Excess(), Entry: "$JS.API.CONSUMER.CREATE.S.c.o.>", Witness: "$JS.API.CONSUMER.CREATE.S.c.o.>"},
	{Name: "a deep filter denied", Code: "A014", Edit: Edits(api("CONSUMER.CREATE.S.c.o.>"),
		PubDeny("$JS.API.CONSUMER.CREATE.S.c.o.*", "$JS.API.CONSUMER.CREATE.S.c.o.x.secret")),
		Also: Excess(), Entry: "$JS.API.CONSUMER.CREATE.S.c.o.>", Witness: "$JS.API.CONSUMER.CREATE.S.c.o.*.>"},
	passes("A014", "a deny elsewhere", Edits(api("CONSUMER.CREATE.S.c.o.>"), PubDeny("$JS.API.CONSUMER.CREATE.S.d.o.secret"))),

	conveys("A015", "durable", "CONSUMER.DURABLE.CREATE.S.d", "CONSUMER.DURABLE.CREATE.S.d"),
	passes("A015", "extended", api("CONSUMER.CREATE.S.d.orders.new")),

	conveys("A016", "watch recipe", "CONSUMER.CREATE.KV_b.*.$KV.b.f", "CONSUMER.CREATE.KV_b.another.$KV.b.f"),
	conveys("A016", "pull", "CONSUMER.MSG.NEXT.S.*", "CONSUMER.MSG.NEXT.S.another"),
	conveys("A016", "delete by >", "CONSUMER.DELETE.S.>", "CONSUMER.DELETE.S.another"),
	conveys("A016", "every stream", "CONSUMER.MSG.NEXT.*.c", "CONSUMER.MSG.NEXT.another.c"),
	{Name: "acknowledgement", Code: "A016", Edit: PubAllow("$JS.ACK.S.>"), Also: Excess("A019"), Entry: "$JS.ACK.S.>",
		Witness: "$JS.ACK.S.rest"},
	passes("A016", "own name", api("CONSUMER.CREATE.S.mine.orders.*.x", "CONSUMER.DELETE.S.mine", "CONSUMER.INFO.S.mine",
		"CONSUMER.MSG.NEXT.S.mine")),

	conveys("A017", "message get", "STREAM.MSG.GET.S", "STREAM.MSG.GET.S"),
	conveys("A017", "bare direct get", "DIRECT.GET.S", "DIRECT.GET.S"),
	conveys("A017", "direct get of >", "DIRECT.GET.S.>", "DIRECT.GET.S.>"),
	{Name: "a key denied, a wildcard open", Code: "A017", Edit: Edits(api("DIRECT.GET.S.o.*.v"),
		PubDeny("$JS.API.DIRECT.GET.S.o.secret.v")),
		Also: Excess(), Entry: "$JS.API.DIRECT.GET.S.o.*.v", Witness: "$JS.API.DIRECT.GET.S.o.*.v"},
	conveys("A017", "every key", "DIRECT.GET.KV_b.$KV.b.>", "DIRECT.GET.KV_b.$KV.b.>"),
	conveys("A017", "consumer of a bucket", "CONSUMER.CREATE.KV_b.c.$KV.b.>", "CONSUMER.CREATE.KV_b.c.$KV.b.>"),
	conveys("A017", "consumer of a store", "CONSUMER.CREATE.OBJ_b.c.$O.b.>", "CONSUMER.CREATE.OBJ_b.c.$O.b.>"),
	conveys("A017", "snapshot", "STREAM.SNAPSHOT.S", "STREAM.SNAPSHOT.S"),
	passes("A017", "consumer of some keys", api("CONSUMER.CREATE.KV_b.c.$KV.b.alice.>")),
	passes("A017", "keys of one user", api("DIRECT.GET.KV_b.$KV.b.alice.>", "DIRECT.GET.KV_b.$KV.b.one")),

	conveys("A018", "subjects", "STREAM.INFO.S", "STREAM.INFO.S"),
	conveys("A018", "account", "INFO", "INFO"),
	conveys("A018", "consumers", "CONSUMER.LIST.S", "CONSUMER.LIST.S"),
	conveys("A018", "any consumer", "CONSUMER.INFO.S.>", "CONSUMER.INFO.S.another"),
	passes("A018", "own consumer", api("CONSUMER.INFO.S.c")),

	{Name: "no pull beside it", Code: "A019", Edit: PubAllow("$JS.ACK.S.c.>"), Also: Excess(), Entry: "$JS.ACK.S.c.>",
		Witness: "$JS.ACK.S.c.rest"},
	{Name: "longer shape", Code: "A019", Edit: PubAllow("$JS.ACK.*.*.S.c.*.*.*.*.>"), Also: Excess(),
		Entry:   "$JS.ACK.*.*.S.c.*.*.*.*.>",
		Witness: "$JS.ACK.any.any.S.c.any.any.any.any.rest"},
	{Name: "pull denied", Code: "A019", Edit: Edits(PubAllow("$JS.ACK.S.c.>"), api("CONSUMER.MSG.NEXT.S.c"),
		PubDeny("$JS.API.CONSUMER.MSG.NEXT.>")),
		Also: Excess("A025"), Entry: "$JS.ACK.S.c.>", Witness: "$JS.ACK.S.c.rest"},
	passes("A019", "pull granted", Edits(PubAllow("$JS.ACK.S.c.>", "$JS.ACK.*.*.S.c.*.*.*.*.>"), api("CONSUMER.MSG.NEXT.S.c"))),

	conveys("A020", "no such verb", "STREAM.FOLD.S", "STREAM.FOLD.S"),
	passes("A020", "verbs of the table", api("CONSUMER.MSG.NEXT.S.c", "DIRECT.GET.S.k")),

	conveys("A021", "purge", "STREAM.PURGE.S", "STREAM.PURGE.S"),
	conveys("A021", "reset", "CONSUMER.RESET.S.c", "CONSUMER.RESET.S.c"),
	conveys("A021", "meta leader", "META.LEADER.STEPDOWN", "META.LEADER.STEPDOWN"),
	passes("A021", "own consumer", api("CONSUMER.DELETE.S.c")),

	granted("A028", "advisories", "$JS.EVENT.ADVISORY.>", "$JS.EVENT.ADVISORY.API", SubAllow),
	granted("A028", "events", "$JS.EVENT.>", "$JS.EVENT.ADVISORY.API", SubAllow),
	passes("A028", "one consumer's", SubAllow("$JS.EVENT.ADVISORY.CONSUMER.MAX_DELIVERIES.S.c")),
}

// api allows API subjects, written without their root.
func api(tails ...string) func(*jwt.UserClaims) {
	var out []string
	for _, t := range tails {
		out = append(out, "$JS.API."+t)
	}
	return PubAllow(out...)
}

// conveys returns a fixture that adds one API entry and expects the code.
func conveys(code, name, tail, witness string, also ...string) Fixture {
	return Fixture{Name: name, Code: code, Edit: api(tail), Also: Excess(also...), Entry: "$JS.API." + tail, Witness: "$JS.API." + witness}
}

func TestManagingVerbs(t *testing.T) {
	managed := []string{"ACCOUNT.PURGE", "ACCOUNT.STREAM.CANCEL_MOVE", "ACCOUNT.STREAM.MOVE", "CONSUMER.LEADER.STEPDOWN", "CONSUMER.PAUSE",
		"CONSUMER.PEER.EVACUATE", "CONSUMER.PEER.REMOVE", "CONSUMER.RESET", "CONSUMER.UNPIN", "META.LEADER.STEPDOWN", "META.RESCUE",
		"SERVER.EVACUATE",
		"SERVER.REMOVE", "STREAM.CANCEL_MOVE", "STREAM.CREATE", "STREAM.DELETE", "STREAM.LEADER.STEPDOWN", "STREAM.MSG.DELETE",
		"STREAM.PEER.EVACUATE",
		"STREAM.PEER.REMOVE", "STREAM.PURGE", "STREAM.RESTORE", "STREAM.UPDATE"}
	for _, v := range contract.APIVerbs() {
		got := setCodes(perms([]string{subject.API + v.API, subject.API + v.API + ".>"}, ownInbox))
		if want := slices.Contains(managed, v.API); slices.Contains(got, "A021") != want {
			t.Errorf("%s: got %v, want A021: %t", v.API, got, want)
		}
	}
}

// TestLongAckReachesNoOtherConsumer tests the same against a real server.
func TestLongAckGrant(t *testing.T) {
	t.Parallel()
	for grant, want := range map[string]bool{"$JS.ACK.*.*.S.c.>": true, "$JS.ACK.*.*.S.c.*.*.*.*.>": false} {
		conf := `authorization { users: [{user: u, password: p, permissions: {publish: "` + grant + `", subscribe: "_INBOX_u.>"}}] }`
		if got := slices.Contains(confCodes(confAudit(t, conf)), "A016"); got != want {
			t.Errorf("%s: A016, got %t, want %t", grant, got, want)
		}
	}
}
