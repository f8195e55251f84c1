package keydir

import (
	"cmp"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// CheckSigned fails if one of the servers' JWTs is for another account, or is not signed by this directory's operator.
func (d *Dir) CheckSigned(a *Account, serverJWTs []string) error {
	_, err := d.unmergedJWTs(AccountSpec{Held: serverJWTs}, a)
	return err
}

// unmergedJWTs returns the account JWTs on the servers that other programs wrote and that are not merged yet, the newest last.
func (d *Dir) unmergedJWTs(s AccountSpec, old *Account) ([]*Account, error) {
	var out []*Account
	for _, token := range s.Held { // the servers' JWTs, with "" for a server that has none
		ours := token == old.JWT || BlocksConnections(token)
		if token == "" || ours {
			continue
		}
		c, err := d.decodeAccount(token)
		if err == nil && c.Subject != old.Public {
			err = fmt.Errorf("it is for account %s, not %s", c.Subject, old.Public)
		}
		if err != nil {
			return nil, exit.WithHint(fmt.Errorf("account %s: a JWT that the servers hold: %w", old.Name, err),
				"after rotate operator, use the directory that ran it, and restart the servers on the output of its broker config; "+
					"otherwise see what cotalctl doctor says of that account")
		}
		if old.isUnmerged(token) {
			out = append(out, &Account{JWT: token, Claims: c})
		}
	}
	slices.SortFunc(out, func(a, b *Account) int {
		return cmp.Or(cmp.Compare(a.Claims.IssuedAt, b.Claims.IssuedAt), strings.Compare(a.JWT, b.JWT))
	})
	return slices.CompactFunc(out, func(a, b *Account) bool { return a.JWT == b.JWT }), nil
}

// withUnmerged returns was, the entries of a.JWT, with the changes of each unmerged JWT. Servers may have different JWTs, so each is compared
// with was, and the newer JWT wins if two change the same entry. Two kinds of change are ignored: what an outdated JWT may not change (see mayAdd),
// and the removal or backdating of a revocation. Only a "*" that is dated in the future may be weakened, because it locks out new credentials.
func (a *Account) withUnmerged(was entries, unmerged []*Account, defaults entries, now time.Time) (entries, error) {
	out := maps.Clone(was)
	for _, n := range unmerged {
		theirs, err := tokenEntries(n.JWT)
		if err != nil {
			return nil, err
		}
		all := maps.Clone(was)
		maps.Copy(all, theirs)
		for p := range all {
			v, there := theirs[p]
			outdated := a.mayBeOutdated(n.Claims.IssuedAt)
			weakensRevocation := p.claim == revocations && seconds(v) < seconds(out[p])
			switch {
			case reflect.DeepEqual(was[p], v): // this JWT has not changed the entry
			case outdated && !a.mayAdd(p, was, theirs, defaults, n.Claims.IssuedAt): // ignore a change that an outdated JWT may not make
			case weakensRevocation && !isFutureRevokeAll(p, out[p], now): // ignore the removal or backdating of a revocation
			case there: // this JWT has added or changed the entry
				out[p] = v
			default: // this JWT has removed the entry
				delete(out, p)
			}
		}
	}
	return out, nil
}

// isFutureRevokeAll reports whether an entry revokes all users with a date so far ahead that servers would refuse new credentials.
func isFutureRevokeAll(p position, v any, now time.Time) bool {
	return p.name == jwt.All && seconds(v) > now.Add(time.Minute).Unix()
}

// HasNews reports whether the servers have changes by other programs: a JWT that the directory has neither written nor merged.
func (a *Account) HasNews(serverJWTs []string) bool {
	return slices.ContainsFunc(serverJWTs, func(token string) bool { return token != "" && a.isUnmerged(token) && !BlocksConnections(token) })
}

// mayAdd reports whether to accept an entry from a JWT that may be outdated (see mayBeOutdated). Such a JWT may add entries, but may neither remove
// an entry nor change an entry that this directory set. So if another program removed an entry in such a JWT, the entry comes back. A JWT from
// before the directory recorded its removals may not add a signing key either.
func (a *Account) mayAdd(p position, was, theirs, defaults entries, issued int64) bool {
	switch {
	case reflect.DeepEqual(theirs[p], defaults[p]): // a removal
		return false
	case p.claim == signingKeys && issued <= a.state.Unnoted: // the directory may have removed this key because it was stolen
		return false
	}
	return p.claim == revocations || a.addedByOthers(p) || reflect.DeepEqual(was[p], defaults[p])
}

// DiffAccount returns plan lines that show how the directory's JWT differs from a server's JWT.
func (a *Account) DiffAccount(serverJWT string) ([]string, error) {
	had, err := tokenEntries(serverJWT)
	if err != nil {
		return nil, err
	}
	has, err := tokenEntries(a.JWT)
	if err != nil {
		return nil, err
	}
	return had.diff(has), nil
}

// ListsSigningKey reports whether an account JWT lists key as a signing key.
func ListsSigningKey(account, key string) bool {
	c, err := jwt.DecodeAccountClaims(account)
	return err == nil && c.SigningKeys.Contains(key)
}
