package checks_test

import (
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"

	. "github.com/cotalctl/cotalctl/internal/dev/test/audittest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

var inboxFixtures = []Fixture{
	{Name: "default prefix", Code: "A002", Edit: SubAllow("_INBOX.>"), Also: Excess(), Entry: "_INBOX.>", Witness: "_INBOX.another.rest"},
	{Name: "any prefix", Code: "A002", Edit: SubAllow("*.x.>"), Also: Excess("A022"), Entry: "*.x.>", Witness: "_INBOX_another.x.rest"},
	{Name: "another's prefix", Code: "A002", Edit: Edits(Untagged, SubAllow("_INBOX_nonce2.>")), Also: []string{"A013"},
		Entry: "_INBOX_nonce1.>", Witness: "_INBOX_nonce1.rest"},
	{Name: "own prefix", Code: "A002", Passes: true, Edit: Unchanged},
	{Name: "default prefix denied", Code: "A002", Passes: true, Edit: Edits(Untagged, SubAllow("_INBOX.a.>"), SubDeny("_INBOX.>")),
		Also: []string{"A013", "A025"}},

	{Name: "responses", Code: "A010", Edit: func(uc *jwt.UserClaims) {
		uc.Resp = &jwt.ResponsePermission{MaxMsgs: 1,
			Expires: time.Minute}
	}},
	{Name: "no responses", Code: "A010", Passes: true, Edit: Unchanged},

	granted("A033", "responder", "_INBOX.>", "_INBOX.another", PubAllow),
	passes("A033", "one requester's prefix", PubAllow("_INBOX_bob.>")),
}

// A grant of _INBOX.> can answer a request that it never received.
func TestInboxGrantForges(t *testing.T) {
	t.Parallel()
	b := newPowerBench(t)
	asker := b.s.Raw(t, b.s.User(t, jwt.Permissions{}))
	asker.Do(natstest.SubOp("_INBOX.asker.*", "", "1"))
	h := b.publisher("_INBOX.>")
	h.fires("A033", true)
	h.raw.Do(natstest.PubOp("_INBOX.asker.1", "", "forged"))
	if m := asker.Await().Msgs[0]; m.Data != "forged" {
		t.Errorf("got %+v, want the forged answer", m)
	}
	own := b.publisher("_INBOX_bob.>")
	own.fires("A033", false)
	own.refused("_INBOX.asker.1")
}
