package revoke

import (
	"errors"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// thisSpaceOnly is the argument with which [space.Space.CompareRevisions] leaves out the other spaces of the directory.
const thisSpaceOnly = false

// revocationsOf returns the revocations that the target needs in the named accounts and in the system account. In the system account, a wildcard
// would also revoke the directory's own credentials. So there "*" revokes each known user by key, and only if everywhere is set.
func revocationsOf(s *space.Space, t revokeTarget, records []keydir.Issued, accounts []string, everywhere bool) (keydir.RevocationSet, error) {
	set := keydir.RevocationSet{Users: map[string]jwt.RevocationList{}, Keys: t.users, Given: t.given}
	unrecorded, err := s.Dir.Gap(s.Name)
	mayLackRecords := err != nil || unrecorded.Open(s.Env.Now())
	err = s.CompareRevisions(thisSpaceOnly)
	superseded := errors.Is(err, keydir.ErrSuperseded)
	if err != nil && !superseded {
		return set, err
	}
	known := slices.Concat(t.given, records) // the key in a given file may have newer credentials, also in other accounts
	byUser := slice.Group(known, func(i keydir.Issued) string { return i.User })
	byUser[jwt.All] = known
	add := func(acc *keydir.Account, user string) {
		incomplete := superseded || mayLackRecords // a valid credential may be missing from the records
		at, needed := revocationIn(s, acc, user, byUser[user], incomplete)
		if needed || slices.Contains(t.unreadKeys, user) {
			if set.Users[acc.Public] == nil {
				set.Users[acc.Public] = jwt.RevocationList{}
			}
			set.Users[acc.Public][user] = at
		}
	}
	for _, name := range accounts {
		acc, err := s.Account(name)
		if err != nil {
			return set, err
		}
		for _, user := range t.users {
			add(acc, user)
		}
	}
	system := s.Dir.System()
	allUsers := everywhere && slices.Contains(t.users, jwt.All)
	for _, i := range known {
		if _, named := slices.BinarySearch(t.users, i.User); (allUsers || named) && s.SignedBySystemKey(i) {
			add(system, i.User)
		}
	}
	hasSystemUsers := len(keydir.ScopesByRole(system.Claims, record.SystemRole(s.Name, ""))) > 0
	for _, user := range t.unreadKeys {
		if _, named := slices.BinarySearch(t.users, user); (allUsers || named) && hasSystemUsers {
			add(system, user)
		}
	}
	return set, nil
}

// revocationIn returns the time of a user's revocation in one account: now, or the latest known issue time if that is later, because a JWT dated in
// the future would otherwise stay valid. The revocation is needed if the user is unknown or has an unrevoked credential there. If the records may be
// incomplete, a revoked credential counts too: it may have been renewed.
func revocationIn(s *space.Space, acc *keydir.Account, user string, known []keydir.Issued, incomplete bool) (at int64, needed bool) {
	unknownUser := !slices.ContainsFunc(known, func(i keydir.Issued) bool { return i.User == user })
	needed = user == jwt.All || unknownUser
	if _, revoked := acc.RevokedByKey(user); revoked && space.InBatch(s.Env) && !incomplete { // a repeated cotalctl batch changes nothing
		needed = false
	}
	at = s.Env.Now().Unix()
	for _, i := range known {
		if i.Account == acc.Public && (user == jwt.All || i.User == user) {
			at = max(at, i.IssuedAt)
			needed = needed || incomplete || !jwtplan.IsRevoked(acc.Claims.Revocations, i)
		}
	}
	return at, needed
}
