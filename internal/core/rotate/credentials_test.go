package rotate

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// A credential of the old key counts as replaced only if the same holder has one of the new key in the same account, and neither is
// revoked.
func TestHolders(t *testing.T) {
	r := &keydir.Rotation{Old: "OLD", New: "NEW"}
	cred := func(user, issuer string, iat int64, tags ...string) keydir.Issued {
		return keydir.Issued{User: user, Account: "A", Issuer: issuer, Tags: tags, IssuedAt: iat}
	}
	elsewhere := cred("u2", "NEW", 5, "actor:alice")
	elsewhere.Account = "B"
	old, next := cred("u1", "OLD", 1, "actor:alice"), cred("u2", "NEW", 5, "actor:alice")
	list := func(records ...keydir.Issued) []keydir.Issued { return records }
	for _, tt := range []struct {
		name           string
		records        []keydir.Issued
		revoked        jwt.RevocationList
		replaced, left string
		fresh          int
	}{
		{name: "nobody"},
		{name: "left", records: list(old), left: "u1"},
		{name: "replaced", records: list(old, next), replaced: "u1", fresh: 1},
		{name: "tags in another order", records: list(cred("u1", "OLD", 1, "a:1", "b:2"), cred("u2", "NEW", 5, "b:2", "a:1")), replaced: "u1", fresh: 1},
		{name: "another generation", records: list(cred("u1", "OLD", 1, "actor:alice", "uid:1"), cred("u2", "NEW", 5, "actor:alice", "uid:2")),
			replaced: "u1", fresh: 1},
		{name: "another holder", records: list(old, cred("u2", "NEW", 5, "actor:bob")), left: "u1", fresh: 1},
		{name: "another profile", records: list(cred("u1", "OLD", 1, "profile:agent"), cred("u2", "NEW", 5, "profile:observer")), left: "u1", fresh: 1},
		{name: "another account", records: list(old, elsewhere), left: "u1", fresh: 1},
		{name: "a third key", records: list(cred("u1", "ELSE", 1, "actor:alice"))},
		{name: "the old one is revoked", records: list(old), revoked: jwt.RevocationList{"u1": 1}},
		{name: "revoked before it was issued", records: list(cred("u1", "OLD", 2, "actor:alice")), revoked: jwt.RevocationList{"u1": 1}, left: "u1"},
		{name: "the new one is revoked", records: list(old, next), revoked: jwt.RevocationList{"u2": 5}, left: "u1"},
		{name: "everybody is revoked", records: list(old, next), revoked: jwt.RevocationList{jwt.All: 4}, fresh: 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			h := classifyCredentials(&contract.Contract{}, tt.records, tt.revoked, r)
			users := func(list []keydir.Issued) string {
				var out []string
				for _, i := range list {
					out = append(out, i.User)
				}
				return strings.Join(out, " ")
			}
			if d := cmp.Diff([]any{tt.replaced, tt.left, tt.fresh}, []any{users(h.replaced), users(h.unreplaced), h.newCount}); d != "" {
				t.Errorf("replaced, left, fresh (-want +got):\n%s", d)
			}
		})
	}
}
