package revoke

import (
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// logEntry describes a revocation set. It does not compare the accounts, because a superseded directory leaves its accounts unchanged.
func logEntry(s *space.Space, set keydir.RevocationSet, records []keydir.Issued) changelog.Entry {
	ended := slice.Filter(records, set.Revokes)
	e := changelog.Entry{Origin: changelog.OriginOf(s.Env.Context, "revoke"), Event: changelog.Change, Ended: minted.Logins(s.Loaded, ended)}
	known := slice.Group(ended, func(i keydir.Issued) string { return i.User })
	for _, user := range sorted.Set(slice.Map(sorted.Values(set.Users), func(l jwt.RevocationList) []string { return sorted.Keys(l) })...) {
		if known[user] == nil {
			e.Ended = append(e.Ended, apply.Login{Key: user})
		}
	}
	for _, key := range sorted.Set(sorted.Values(set.Signers)...) {
		e.Items = append(e.Items, apply.Item{Mark: apply.Remove, Kind: provision.KindKey, Name: key, Effect: apply.Change})
	}
	return e
}
