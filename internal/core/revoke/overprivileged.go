package revoke

import (
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/apply/jwtplan"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minted"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// Overprivileged plans to revoke the credentials that have more permissions than the space's contract gives. A later credential of the same key
// stays valid. Overprivileged prints the users who would have no credential left.
func Overprivileged(s *space.Space) (*space.Change, error) {
	all, err := minted.OverprivilegedIn(s.Dir, s.Name, s.Env.Now())
	if err != nil {
		return nil, err
	}
	warnOfRecords(s)
	set := keydir.RevocationSet{Users: map[string]jwt.RevocationList{}, Exact: true}
	for _, cred := range all {
		if set.Users[cred.Account] == nil {
			set.Users[cred.Account] = jwt.RevocationList{}
		}
		set.Users[cred.Account].Revoke(cred.User, time.Unix(cred.IssuedAt, 0))
	}
	names, err := lockedOut(s, all, set)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		fmt.Fprintf(s.Env.Notes, "cotalctl: note: %s needs a new credential\n", name)
	}
	change, err := changeOf(s, set)
	if err != nil {
		return nil, err
	}
	change.Missed = func() error { // fails after the revocation if the records may be incomplete
		return condition.FailureAfter(s.Facts(), condition.RevokeByRecord, "the outdated credentials on record are revoked")
	}
	return change, nil
}

// lockedOut names the user of each overprivileged credential, if that user has no other credential in the same account after the revocation.
// It also names an anonymous user, who cannot be told from the others of its profile.
func lockedOut(s *space.Space, all []minted.Overprivileged, set keydir.RevocationSet) (names []string, err error) {
	remaining := slices.DeleteFunc(minted.Valid(s.Loaded, s.Env.Now()), set.Revokes)
	accounts, err := s.Writer().InOrder()
	if err != nil {
		return nil, err
	}
	for _, a := range accounts {
		serverJWTs, _ := s.Servers.JWTsOf(a.Public) // the revocation goes on without them, and its push reports the error
		revoked := minted.AllRevocations(s.Loaded, a, serverJWTs, s.Env.Now())
		remaining = slices.DeleteFunc(remaining, func(i keydir.Issued) bool { return i.Account == a.Public && jwtplan.IsRevoked(revoked, i) })
	}
	holders := minted.HoldersOf(s.Contract, remaining)
	for _, cred := range all {
		if !holders.Replaced(cred.Issued) || holders.Anonymous(cred.Issued) {
			names = append(names, cred.Name)
		}
	}
	return names, nil
}
