package invariants_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/audit"
	"github.com/cotalctl/cotalctl/internal/core/audit/invariants"
	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

var fixtures = []Fixture{
	{Name: "wildcard sender", Code: "T101", Edit: PubAllow("app.main.talk.alice.*.team"), Also: Excess(),
		Entry: "app.main.talk.alice.*.team", Witness: "app.main.talk.alice.any.team"},
	{Name: "another sender", Code: "T101", Edit: PubAllow("app.main.status.bob.dev"), Also: Excess(), Entry: "app.main.status.bob.dev",
		Witness: "app.main.status.bob.dev"},
	{Name: "no sender token", Code: "T101", Edit: PubAllow("app.main.talk.alice"), Also: Excess(), Entry: "app.main.talk.alice",
		Witness: "app.main.talk.alice"},
	{Name: "two senders, untagged", Code: "T101", Edit: Edits(Untagged, PubAllow("app.main.talk.bob.dev.team")), Also: []string{"A013"},
		Entry: "app.main.status.alice.dev", Witness: "app.main.status.alice.dev"},
	{Name: "wildcard in the tag", Code: "T101", Edit: func(uc *jwt.UserClaims) {
		uc.Tags = jwt.TagList{"profile:worker", "space:main", "owner:*", "actor:dev"}
		uc.Pub.Allow = jwt.StringList{"app.main.talk.*.dev.team"}
	}, Also: []string{"A013"}, Entry: "app.main.talk.*.dev.team", Witness: "app.main.talk.any.dev.team"},
	{Name: "foreign sender denied", Code: "T101", Passes: true, Also: Excess("A025"),
		Edit: Edits(PubAllow("app.main.status.*.dev"), func(uc *jwt.UserClaims) {
			uc.Pub.Deny = append(uc.Pub.Deny, "app.main.status.>")
		})},
	{Name: "one sender, untagged", Code: "T101", Passes: true, Edit: Untagged, Also: []string{"A013"}},

	{Name: "log by a worker", Code: "T102", Edit: PubAllow("app.*.log.x"), Also: Excess(), Entry: "app.*.log.x", Witness: "app.main.log.x"},
	{Name: "log by nobody known", Code: "T102", Profile: "writer", Edit: Untagged, Also: []string{"A013"}, Entry: "app.main.log.>",
		Witness: "app.main.log.rest"},
	{Name: "log by its writer", Code: "T102", Profile: "writer", Passes: true, Edit: Unchanged},

	{Name: "retired rail heard", Code: "T103", Edit: SubAllow("app.main.old.x"), Also: Excess(), Entry: "app.main.old.x",
		Witness: "app.main.old.x"},
	{Name: "rail beside the retired one", Code: "T103", Passes: true, Edit: SubAllow("app.main.older.x"), Also: Excess()},

	{Name: "plain request rail", Code: "T104", Profile: "server", Edit: swap("app.main.req.calc.> calc", "app.main.req.calc.>"),
		Also:  []string{"A011"},
		Entry: "app.main.req.calc.>", Witness: "app.main.req.calc.rest"},
	{Name: "another queue", Code: "T104", Profile: "server", Edit: swap("app.main.req.calc.> calc", "app.main.req.calc.> other"),
		Also:  []string{"A011"},
		Entry: "app.main.req.calc.> other", Witness: "app.main.req.calc.rest"},
	{Name: "own queue", Code: "T104", Profile: "server", Passes: true, Edit: Unchanged},

	{Name: "epoch left open", Code: "T105", Profile: "server", Edit: swap("app.main.ans.calc.7.>", "app.main.ans.calc.*.x"), Also: Excess(),
		Entry: "app.main.ans.calc.*.x", Witness: "app.main.ans.calc.any.x"},
	{Name: "epoch pinned", Code: "T105", Profile: "server", Passes: true, Edit: Unchanged},

	{Name: "raw read", Code: "T106", Edit: PubAllow("$JS.API.STREAM.MSG.GET.LOG_main"), Also: Excess("A017"),
		Entry: "$JS.API.STREAM.MSG.GET.LOG_main", Witness: "$JS.API.STREAM.MSG.GET.LOG_main"},
	{Name: "raw read by its holder", Code: "T106", Profile: "scanner", Passes: true, Edit: Unchanged},
	{Name: "raw read by way of a domain", Code: "T106", Edit: PubAllow("$JS.hub.API.STREAM.MSG.GET.LOG_main"), Also: Excess("A017"),
		Entry: "$JS.hub.API.STREAM.MSG.GET.LOG_main", Witness: "$JS.hub.API.STREAM.MSG.GET.LOG_main"},
	{Name: "raw read of another stream", Code: "T106", Passes: true, Edit: PubAllow("$JS.API.STREAM.MSG.GET.LOG_other"),
		Also: Excess("A017")},

	{Name: "lives for ever", Code: "T107", Edit: func(uc *jwt.UserClaims) { uc.Expires = 0 }, Also: []string{"A008", "T116"}},
	{Name: "scanner lives for ever", Code: "T107", Profile: "scanner", Passes: true, Edit: func(uc *jwt.UserClaims) { uc.Expires = 0 }},

	{Name: "another route", Code: "T108", Profile: "courier", Edit: PubAllow("app.main.ride.south.x"), Also: Excess(),
		Entry: "app.main.ride.south.x", Witness: "app.main.ride.south.x"},
	{Name: "a wider subject", Code: "T108", Profile: "courier", Edit: PubAllow("app.main.*.north.>"),
		Also:  Excess("A024", "T102", "T101", "T103", "T113"),
		Entry: "app.main.*.north.>", Witness: "app.main.any.north.rest"},
	{Name: "route not stated", Code: "T108", Profile: "courier", Edit: func(uc *jwt.UserClaims) {
		uc.Tags = jwt.TagList{"profile:courier", "space:main"}
		uc.Pub.Allow, uc.Sub.Allow = jwt.StringList{"app.main.ride.north.>"}, jwt.StringList{"_INBOX_nonce1.>"}
	}, Entry: "app.main.ride.north.>", Witness: "app.main.ride.north.rest"},
	{Name: "outside but denied", Code: "T108", Profile: "courier", Passes: true,
		Edit: Edits(PubAllow("app.main.ride.south.x"), PubDeny("app.main.ride.south.>")), Also: Excess("A025")},
	{Name: "own route", Code: "T108", Profile: "courier", Passes: true, Edit: Unchanged},

	{Name: "call without its queue", Code: "T109", Profile: "courier", Edit: SubAllow("app.main.call.north"),
		Also:  []string{"A011", "T112"},
		Entry: "app.main.call.north", Witness: "app.main.call.north"},
	{Name: "another inbox", Code: "T109", Profile: "courier", Edit: SubAllow("app.main.more.*"), Also: Excess("A005"),
		Entry: "app.main.more.*", Witness: "app.main.more.rest"},
	{Name: "own subscriptions", Code: "T109", Profile: "courier", Passes: true, Edit: Unchanged},

	{Name: "deny dropped", Code: "T110", Profile: "courier", Edit: func(uc *jwt.UserClaims) { uc.Pub.Deny = nil }, Also: Excess(),
		Witness: "app.main.ride.any.admin.rest"},
	{Name: "deny narrowed", Code: "T110", Profile: "courier", Edit: func(uc *jwt.UserClaims) { uc.Pub.Deny = jwt.StringList{"app.main.ride.north.admin.>"} },
		Witness: "app.main.ride.any.admin.rest"}, // no A011: the removed part of the deny blocked nothing
	{Name: "wider deny", Code: "T110", Profile: "courier", Passes: true,
		Edit: func(uc *jwt.UserClaims) { uc.Pub.Deny = jwt.StringList{"app.main.ride.*.admin.>", "x.>"} }},

	{Name: "rides and talk", Code: "T111", Profile: "courier", Edit: SubAllow("app.main.talk.*.*.team"), Also: Excess("T109"),
		Entry: "app.main.talk.*.*.team", Witness: "app.main.talk.any.any.team"},
	{Name: "rides and management", Code: "T111", Profile: "courier", Edit: PubAllow("$JS.API.STREAM.PEER.REMOVE.KV_desk_main"),
		Also:  Excess("A021", "T108"),
		Entry: "$JS.API.STREAM.PEER.REMOVE.KV_desk_main", Witness: "$JS.API.STREAM.PEER.REMOVE.KV_desk_main"},
	{Name: "management alone", Code: "T111", Passes: true, Edit: PubAllow("$JS.API.STREAM.PEER.REMOVE.KV_desk_main"), Also: Excess("A021")},

	{Name: "heard by a worker", Code: "T112", Edit: SubAllow("app.main.call.*"), Also: Excess("A005"), Entry: "app.main.call.*",
		Witness: "app.main.call.rest"},
	{Name: "over-admitted", Code: "T112", Edit: SubAllow("app.main.*"), Also: Excess("A005", "T103", "T104", "T113", "T120"),
		Entry: "app.main.*", Witness: "app.main.call.rest"},
	{Name: "heard in its queue", Code: "T112", Profile: "courier", Passes: true, Edit: Unchanged},

	{Name: "in another account", Code: "T113", Edit: PubAllow("app.main.vault.x"), Also: Excess(), Entry: "app.main.vault.x",
		Witness: "app.main.vault.x"},
	{Name: "beside the vault", Code: "T113", Passes: true, Edit: PubAllow("app.main.vaults.x"), Also: Excess()},

	{Name: "many denies", Code: "T115", Profile: "courier", Also: []string{"A027"}, Edit: moreDenies(200)},
	{Name: "few denies", Code: "T115", Profile: "courier", Passes: true, Edit: moreDenies(20)},

	{Name: "four days", Code: "T116", Edit: Expires(96 * time.Hour), Also: []string{"A032"}},
	{Name: "two days", Code: "T116", Passes: true, Edit: Expires(48*time.Hour - time.Minute), Also: []string{"A032"}},

	{Name: "snapshot of the vault", Code: "T117", Edit: PubAllow("$JS.API.STREAM.SNAPSHOT.KV_vault_main"), Also: Excess("A017"),
		Entry: "$JS.API.STREAM.SNAPSHOT.KV_vault_main", Witness: "$JS.API.STREAM.SNAPSHOT.KV_vault_main"},
	{Name: "fencing read of the vault", Code: "T117", Profile: "scanner", Passes: true, Edit: func(uc *jwt.UserClaims) { uc.Expires = 0 }},

	{Name: "wider than the exception", Code: "T118", Profile: "courier", Edit: PubAllow("app.main.ride.*.goodbye"), Also: Excess("T108"),
		Entry: "app.main.ride.*.goodbye", Witness: "app.main.ride.any.goodbye"},
	{Name: "the exception of another profile", Code: "T118", Edit: PubAllow("app.main.ride.*.hello"), Also: Excess("T111"),
		Entry: "app.main.ride.*.hello", Witness: "app.main.ride.any.hello"},
	{Name: "the exception", Code: "T118", Profile: "courier", Passes: true, Edit: Unchanged},
	{Name: "within the exception", Code: "T118", Profile: "courier", Passes: true, Edit: PubAllow("app.main.ride.south.hello")},

	{Name: "another route's key", Code: "T119", Profile: "courier",
		Edit: PubAllow("$JS.API.DIRECT.GET.KV_desk_main.$KV.desk_main.south.>"), Also: Excess("T108"),
		Entry: "$JS.API.DIRECT.GET.KV_desk_main.$KV.desk_main.south.>", Witness: "$JS.API.DIRECT.GET.KV_desk_main.$KV.desk_main.south.rest"},
	{Name: "own key", Code: "T119", Profile: "courier", Passes: true, Edit: Unchanged},

	{Name: "another route's notes", Code: "T120", Profile: "courier", Edit: SubAllow("app.main.note.*.x"), Also: Excess("T109"),
		Entry: "app.main.note.*.x", Witness: "app.main.note.any.x"},
	{Name: "own notes", Code: "T120", Profile: "courier", Passes: true, Edit: Unchanged},
}

func swap(from, to string) func(*jwt.UserClaims) {
	return func(uc *jwt.UserClaims) {
		for _, list := range []*jwt.StringList{&uc.Pub.Allow, &uc.Sub.Allow} {
			for i, s := range *list {
				if s == from {
					(*list)[i] = to
				}
			}
		}
	}
}

func moreDenies(n int) func(*jwt.UserClaims) {
	return func(uc *jwt.UserClaims) {
		for i := range n {
			uc.Sub.Deny = append(uc.Sub.Deny, fmt.Sprintf("app.main.quiet.%d", i))
		}
	}
}

func TestFixtures(t *testing.T) {
	var required []string
	tried := map[string]bool{audit.KindOwners: true} // see TestKindsAreExact and TestOwnersLoseNothing
	for _, inv := range AppContract(t).Invariants {
		if inv.Kind != audit.KindSetting && inv.Kind != audit.KindNoDeputy { // see TestContractViolations and TestDeputyFixtures
			required = append(required, inv.Code)
		}
		tried[inv.Kind] = true
	}
	for name, kind := range invariants.Kinds {
		if !tried[name] || kind.Fix == "" {
			t.Errorf("kind %s has no invariant in the test contract, or no fix", name)
		}
	}
	RunFixtures(t, fixtures, required)
}
