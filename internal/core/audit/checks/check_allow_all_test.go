package checks_test

import (
	"slices"
	"testing"

	"github.com/nats-io/jwt/v2"

	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
)

var everythingFixtures = []Fixture{
	{Name: "empty pub", Code: "A001", Edit: func(uc *jwt.UserClaims) { uc.Pub = jwt.Permission{} },
		Also: slices.Concat([]string{"A004", "A011", "T101", "T102", "T103", "T106"}, openPub), Entry: ">", Witness: "rest"},
	{Name: "sub with a deny alone", Code: "A001", Edit: func(uc *jwt.UserClaims) { uc.Sub = jwt.Permission{Deny: jwt.StringList{"rest"}} },
		Also: slices.Concat([]string{"A002", "A004", "T103", "T104"}, openSub), Entry: ">", Witness: "rest2"},
	{Name: "allow >", Code: "A001", Edit: PubAllow(">"), Also: Excess(slices.Concat([]string{"A004", "T101", "T102", "T103", "T106"},
		openPub)...), Entry: ">", Witness: "rest"},
	{Name: "deny everything", Code: "A001", Passes: true,
		Edit: func(uc *jwt.UserClaims) {
			uc.Permissions = jwt.Permissions{Pub: jwt.Permission{Deny: jwt.StringList{">"}}, Sub: jwt.Permission{Deny: jwt.StringList{">"}}}
		}},

	{Name: "JetStream API", Code: "A004", Edit: PubAllow("$JS.API.>"), Also: Excess("T106", "T117", "T119"), Entry: "$JS.API.>",
		Witness: "$JS.API.STREAM.DELETE.any"},
	{Name: "API verb", Code: "A004", Edit: PubAllow("$JS.API.STREAM.*.X"), Also: Excess(), Entry: "$JS.API.STREAM.*.X",
		Witness: "$JS.API.STREAM.DELETE.X"},
	{Name: "API by another first token", Code: "A004", Edit: PubAllow("*.API.CONSUMER.>"), Also: Excess(), Entry: "*.API.CONSUMER.>",
		Witness: "$JS.API.CONSUMER.CREATE.rest"},
	{Name: "wildcard in a verb", Code: "A004", Edit: api("*.DURABLE.CREATE.S.c"), Also: Excess(),
		Entry: "$JS.API.*.DURABLE.CREATE.S.c", Witness: "$JS.API.CONSUMER.DURABLE.CREATE.S.c"},
	{Name: "key-values", Code: "A004", Edit: PubAllow("$KV.*.k"), Also: Excess(), Entry: "$KV.*.k", Witness: "$KV.another.k"},
	{Name: "objects", Code: "A004", Edit: SubAllow("$O.>"), Also: Excess(), Entry: "$O.>", Witness: "$O.another.rest"},
	{Name: "acknowledgements", Code: "A004", Edit: PubAllow("$JS.ACK.>"), Also: Excess(), Entry: "$JS.ACK.>", Witness: "$JS.ACK.rest"},
	{Name: "system", Code: "A004", Edit: SubAllow("$SYS.>"), Also: Excess(), Entry: "$SYS.>", Witness: "$SYS.rest"},
	{Name: "widened star", Code: "A004", Edit: SubAllow("$JS.*"), Also: Excess("A005"), Entry: "$JS.*", Witness: "$JS.rest"},
	{Name: "widened star, closed", Code: "A004", Passes: true, Edit: Edits(SubAllow("$JS.*"), SubDeny("$JS.*.>")), Also: Excess()},
	{Name: "one verb, one bucket, one event", Code: "A004", Passes: true, Also: Excess("A022", "A024"),
		Edit: Edits(PubAllow("$JS.API.CONSUMER.MSG.NEXT.S.c", "$KV.b.>", "$JS.ACK.S.c.>"), SubAllow("$SYS.ACCOUNT.A.CONNECT"))},
	{Name: "> beside every root denied", Code: "A004", Passes: true, Edit: Edits(Untagged, func(uc *jwt.UserClaims) {
		uc.Pub = jwt.Permission{Allow: jwt.StringList{">"}, Deny: jwt.StringList{"$JS.>", "$SYS.>", "$KV.>", "$O.>", "_INBOX.>"}}
	}), Also: []string{"A013", "A001", "A034", "A024", "T101", "T102", "T103", "T111", "T118"}},
}

var everythingCases = []accountCase{
	{"A001", "one direction of the defaults", false, func(_ *testing.T,
		h *Hierarchy) {
		h.Account.DefaultPermissions.Sub = jwt.Permission{}
	}, []string{"error:rest"}},
	{"A001", "of a scope", false, func(t *testing.T, h *Hierarchy) { h.Scoped(t).Template.Pub = jwt.Permission{} }, []string{"error:rest"}},
}

// openPub and openSub list the further invariants that a worker violates when publish or subscribe has no allow list.
var (
	openPub = []string{"T111", "T113", "T117", "T118", "T119"}
	openSub = []string{"T112", "T113", "T120"}
)
