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

// CheckSigned fails if a JWT in held is not for the account, or if this directory's operator has not signed it.
func (d *Dir) CheckSigned(a *Account, held []string) error {
	_, err := d.news(AccountSpec{Held: held}, a)
	return err
}

// news returns the account JWTs on the servers that other programs wrote and that are not merged yet, the newest last.
func (d *Dir) news(s AccountSpec, old *Account) ([]*Account, error) {
	var out []*Account
	for _, token := range s.Held {
		if token == "" || token == old.JWT || IsShut(token) {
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
		if old.isNews(token) {
			out = append(out, &Account{JWT: token, Claims: c})
		}
	}
	slices.SortFunc(out, func(a, b *Account) int {
		return cmp.Or(cmp.Compare(a.Claims.IssuedAt, b.Claims.IssuedAt), strings.Compare(a.JWT, b.JWT))
	})
	return slices.CompactFunc(out, func(a, b *Account) bool { return a.JWT == b.JWT }), nil
}

// withNews applies the changes of each JWT in news to was. Servers may have different JWTs, and no change may be lost.
func (a *Account) withNews(was entries, news []*Account, defaults entries, at time.Time) (entries, error) {
	out := maps.Clone(was)
	for _, n := range news {
		now, err := tokenEntries(n.JWT)
		if err != nil {
			return nil, err
		}
		all := maps.Clone(was)
		maps.Copy(all, now)
		for p := range all {
			v, there := now[p]
			switch {
			case reflect.DeepEqual(was[p], v), a.inDoubt(n.Claims.IssuedAt) && !a.adds(p, was, now, defaults, n.Claims.IssuedAt),
				p.claim == revocations && seconds(v) < seconds(out[p]) && !liftable(p, out[p], at): // revocations join by union
			case there:
				out[p] = v
			default:
				delete(out, p)
			}
		}
	}
	return out, nil
}

// liftable reports whether a revocation is one of all users, and dated so far ahead that it would refuse new credentials.
func liftable(p position, v any, now time.Time) bool {
	return p.name == jwt.All && seconds(v) > now.Add(time.Minute).Unix()
}

// HasNews reports whether a JWT in held is neither the directory's nor merged into it.
func (a *Account) HasNews(held []string) bool {
	return slices.ContainsFunc(held, func(token string) bool { return token != "" && a.isNews(token) && !IsShut(token) })
}

// adds reports whether to accept an entry from a JWT that may be outdated (see inDoubt). Such a JWT may add entries, but may neither remove
// one nor change one that this directory set. So an entry that another program removed in such a JWT comes back. If the directory has no
// digests, such a JWT may not add a signing key either, which may have been removed after a theft.
func (a *Account) adds(p position, was, now, defaults entries, issued int64) bool {
	switch {
	case reflect.DeepEqual(now[p], defaults[p]):
		return false
	case p.claim == signingKeys && issued <= a.state.Unnoted: // the directory may have removed this key because it was stolen
		return false
	}
	return p.claim == revocations || a.ofOthers(p) || reflect.DeepEqual(was[p], defaults[p])
}

// DiffAccount returns plan lines that show how the directory's JWT differs from a server's.
func (a *Account) DiffAccount(held string) ([]string, error) {
	had, err := tokenEntries(held)
	if err != nil {
		return nil, err
	}
	has, err := tokenEntries(a.JWT)
	if err != nil {
		return nil, err
	}
	return had.diff(has), nil
}

// SignedBy reports whether an account JWT lists key as a signing key.
func SignedBy(account, key string) bool {
	c, err := jwt.DecodeAccountClaims(account)
	return err == nil && c.SigningKeys.Contains(key)
}
