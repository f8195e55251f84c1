package revoke

import (
	"errors"
	"slices"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// revocationsOf returns the revocations that the target needs in the named accounts, and in the system account. There "*" revokes each known user
// by key, and only if everywhere is set, because a wildcard would also revoke the directory's own credentials.
func revocationsOf(s *space.Space, t revokeTarget, records []keydir.Issued, names []string, everywhere bool) (keydir.RevocationSet, error) {
	d := keydir.RevocationSet{Users: map[string]jwt.RevocationList{}, Keys: t.users, Given: t.given}
	gap, err := s.Dir.Gap(s.Name)
	if err == nil {
		err = s.CompareRevisions(false)
	}
	stale := errors.Is(err, keydir.ErrSuperseded)
	if err != nil && !stale {
		return d, err
	}
	known := slices.Concat(t.given, records) // the file's key may have newer credentials, also in other accounts
	of := slice.Group(known, func(i keydir.Issued) string { return i.User })
	of[jwt.All] = known
	add := func(acc *keydir.Account, user string) {
		if at, needed := revocationIn(s, acc, user, of[user], stale || gap.Open(s.Env.Now())); needed {
			if d.Users[acc.Public] == nil {
				d.Users[acc.Public] = jwt.RevocationList{}
			}
			d.Users[acc.Public][user] = at
		}
	}
	for _, name := range names {
		acc, err := s.Account(name)
		if err != nil {
			return d, err
		}
		for _, user := range t.users {
			add(acc, user)
		}
	}
	system, all := s.Dir.System(), everywhere && slices.Contains(t.users, jwt.All)
	for _, i := range known {
		if _, named := slices.BinarySearch(t.users, i.User); (all || named) && s.SignedBySystemKey(i) {
			add(system, i.User)
		}
	}
	return d, nil
}

// revocationIn returns the time of a user's revocation in one account. It is needed if the user is unknown, or has an unrevoked credential there. With
// doubt, a revoked one may have been renewed since. Its time is now or the latest known issue time, whichever is later, because a JWT dated
// in the future would otherwise stay valid.
func revocationIn(s *space.Space, acc *keydir.Account, user string, known []keydir.Issued, doubt bool) (at int64, needed bool) {
	needed = user == jwt.All || !slices.ContainsFunc(known, func(i keydir.Issued) bool { return i.User == user })
	if _, revoked := acc.RevokedByKey(user); revoked && space.InBatch(s.Env) && !doubt { // a batch that runs again changes nothing
		needed = false
	}
	at = s.Env.Now().Unix()
	for _, i := range known {
		if i.Account == acc.Public && (user == jwt.All || i.User == user) {
			at = max(at, i.IssuedAt)
			needed = needed || doubt || !jwtplan.IsRevoked(acc.Claims.Revocations, i)
		}
	}
	return at, needed
}
