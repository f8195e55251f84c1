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

// logEntry returns the change log's entry for a revocation set. It reads the set and not the accounts, which stay unchanged in a
// superseded directory.
func logEntry(s *space.Space, set keydir.RevocationSet, records []keydir.Issued) changelog.Entry {
	revoked := slice.Filter(records, set.Revokes)
	entry := changelog.Entry{Origin: changelog.OriginOf(s.Env.Context, "revoke"), Event: changelog.Change, Ended: minted.Logins(s.Loaded, revoked)}
	known := slice.Group(revoked, func(i keydir.Issued) string { return i.User })
	usersByAccount := slice.Map(sorted.Values(set.Users), func(l jwt.RevocationList) []string { return sorted.Keys(l) })
	for _, user := range sorted.Set(usersByAccount...) {
		if known[user] == nil { // the key has no record, so the log gets only the key
			entry.Ended = append(entry.Ended, apply.Login{Key: user})
		}
	}
	for _, key := range sorted.Set(sorted.Values(set.Signers)...) {
		entry.Items = append(entry.Items, apply.Item{Mark: apply.Remove, Kind: provision.KindKey, Name: key, Effect: apply.Change})
	}
	return entry
}
