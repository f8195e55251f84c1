package keydir

import (
	"errors"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// revokedFile maps each revoked user to the latest expiry of its credentials, in Unix seconds. After that time the revocation can be
// dropped. A user without an entry stays revoked forever.
const revokedFile = "revoked.json"

// expiryMargin is how long a revocation outlives the last credential: the clock of a server may be behind.
const expiryMargin = 24 * time.Hour

func revokedRel(space string) string { return filepath.Join("spaces", space, revokedFile) }

// RecordRevoked stores how long each user's revocation is needed. Call it before EnsureAccount revokes the users. known adds credentials that the
// directory has no record of. A revocation stays forever if no credential of the user is known, if a record cannot be read, if a credential never
// expires, or if the user was revoked earlier without an entry.
func (d *Dir) RecordRevoked(space string, users []string, known []Issued, now time.Time) error {
	users = slices.DeleteFunc(slices.Clone(users), func(u string) bool { return !nkeys.IsValidPublicUserKey(u) })
	if len(users) == 0 { // "*" gets no entry: it also covers unknown users, so it is needed forever
		return nil
	}
	records, err := d.Issued(space, now)
	incomplete := errors.Is(err, ErrDamaged) // a credential of these users may outlive those on record
	if err != nil && !incomplete {
		return err
	}
	listedUsers, err := d.Roster(space)
	if err != nil {
		return err
	}
	for _, i := range listedUsers.Records() { // a listed user may have been renewed without a record
		records = append(records, i.Renewed(now))
	}
	until, err := d.revoked(space)
	if err != nil {
		return err
	}
	revoked, err := d.revokedUsers(space)
	if err != nil {
		return err
	}
	for u, expires := range until { // forget the users whose revocations were dropped
		if !revoked[u] && expired(expires, now) {
			delete(until, u)
		}
	}
	records = append(records, known...)
	for _, user := range users {
		neededUntil, hasEntry := until[user]
		revokedForever := revoked[user] && !hasEntry
		if expires, allExpire := lastExpiry(user, records); allExpire && !revokedForever && !incomplete {
			until[user] = max(neededUntil, expires)
		} else {
			delete(until, user) // without an entry, the revocation stays forever
		}
	}
	return d.writeJSON(revokedRel(space), until)
}

// lastExpiry returns the latest expiry of a user's credentials. known is false if there are none, or if one never expires.
func lastExpiry(user string, all []Issued) (expires int64, known bool) {
	for _, i := range all {
		if i.User != user {
			continue
		}
		if i.Expires <= 0 {
			return 0, false
		}
		expires, known = max(expires, i.Expires), true
	}
	return expires, known
}

// revoked returns, for each revoked user, the time until which the revocation is needed.
func (d *Dir) revoked(space string) (map[string]int64, error) {
	var out map[string]int64
	if _, err := d.readJSON(revokedRel(space), &out); err != nil {
		return nil, exit.WithHint(err, "restore the file, or remove it: the existing revocations are then never dropped")
	}
	if out == nil { // the file is missing or contains null
		out = map[string]int64{}
	}
	return out, nil
}

// expiredUsers returns the revoked users whose credentials have all expired. It returns none while credentials from an unrecorded period may be
// valid. For a space with listed users, it returns none unless the revision is being raised: otherwise a copy of the directory could miss a
// revocation, and renew the revoked user.
func (d *Dir) expiredUsers(space string, now time.Time, revised bool) ([]string, error) {
	unrecorded, periodErr := d.Gap(space)
	listed, err := d.exists(listedUsersRel(space))
	if err := errors.Join(periodErr, err); err != nil {
		return nil, err
	}
	copyMayRenew := listed && !revised
	if unrecorded.Open(now) || copyMayRenew {
		return nil, nil
	}
	until, err := d.revoked(space)
	maps.DeleteFunc(until, func(_ string, expires int64) bool { return !expired(expires, now) })
	return slices.Collect(maps.Keys(until)), err
}

// Renewed returns the record that a listed user's credential would have if it had just been renewed. A revocation must cover such a credential,
// because the directory may have been rolled back and have no record of the last renewal.
func (i Issued) Renewed(now time.Time) Issued {
	late := max(0, now.Unix()-i.IssuedAt)
	i.IssuedAt, i.Expires = i.IssuedAt+late, max(i.Expires, i.Expires+late)
	return i
}

// Expired reports whether a credential has expired even for a server with a slow clock.
func (i Issued) Expired(now time.Time) bool { return expired(i.Expires, now) }

func expired(expires int64, now time.Time) bool {
	return expires < now.Add(-expiryMargin).Unix()
}

// revokedUsers are the users that any account of the space revokes.
func (d *Dir) revokedUsers(space string) (map[string]bool, error) {
	ids, err := d.AccountIDs(space)
	if err != nil {
		return nil, err
	}
	out := map[string]bool{}
	for _, id := range ids {
		a, err := d.Account(space, id)
		if err != nil {
			return nil, err
		}
		for user := range a.Claims.Revocations {
			out[user] = true
		}
		for user := range a.covered {
			out[user] = true
		}
	}
	return out, nil
}
