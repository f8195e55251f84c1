package keydir

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// revisionTag begins an account's revision, such as cotalctl-rev:7-1f0c9a2e. A directory raises it with each change other than a
// revocation. So a copy of the directory can tell that the servers have changes that it never saw.
const revisionTag = "cotalctl-rev:"

// ErrStale is wrapped by the error for a copy of the directory that is behind the servers.
var ErrStale = errors.New("this directory is out of date")

// revisionOf returns the revision tag of an account JWT, or "".
func revisionOf(token string) string {
	var c struct{ Nats struct{ Tags []string } }
	if Payload(token, &c) == nil {
		if at := slices.IndexFunc(c.Nats.Tags, func(tag string) bool { return strings.HasPrefix(tag, revisionTag) }); at >= 0 {
			return c.Nats.Tags[at]
		}
	}
	return ""
}

func revisionNumber(tag string) int {
	text, _, _ := strings.Cut(strings.TrimPrefix(tag, revisionTag), "-")
	n, _ := strconv.Atoi(text) // no tag is revision 0
	return n
}

// revised returns e with a revision tag, which may be "".
func (e entries) revised(tag string) entries {
	out := maps.Clone(e)
	if tag != "" {
		out[position{claim: tags, name: tag}] = tag
	}
	return out
}

// nextRevision returns a tag above those of the directory and the servers. Its second part tells apart two copies with the same number.
func (s AccountSpec) nextRevision(old *Account, diff []string) string {
	n := revisionNumber(revisionOf(old.JWT))
	for _, token := range s.Held {
		n = max(n, revisionNumber(revisionOf(token)))
	}
	return fmt.Sprintf("%s%d-%.8s", revisionTag, n+1, digest(fmt.Sprint(old.JWT, s.Now.UnixNano(), diff)))
}

// CheckCurrent fails with [ErrStale] if a JWT in held has a revision that this directory did not write. A revision older than all that the
// directory remembers counts as its own, and so does one that it has adopted.
func (d *Dir) CheckCurrent(a *Account, held []string) error {
	own := append(slices.Clone(a.state.Revisions), revisionOf(a.JWT))
	for _, token := range held {
		tag := revisionOf(token)
		if tag == "" || slices.Contains(own, tag) || revisionNumber(tag) < revisionNumber(own[0]) || !a.isNews(token) {
			continue
		}
		if c, err := d.decodeAccount(token); err == nil && c.Subject == a.Public {
			return exit.Refused(fmt.Errorf("%w: another copy of it has changed account %s on the servers", ErrStale, a.Name),
				"use that copy; if it is lost, run cotalctl provision space "+a.Space+" --adopt with the same --dir and --server")
		}
	}
	return nil
}

// Signed returns those of the JWTs that the operator signed for an account. A resolver also returns others, but its server does not enforce
// them.
func (d *Dir) Signed(account string, tokens []string) []string {
	return slices.DeleteFunc(slices.Clone(tokens), func(token string) bool {
		c, err := d.decodeAccount(token)
		return err != nil || c.Subject != account
	})
}

// byAge orders the JWTs of an account by revision, and then by date.
func byAge(a, b string) int {
	return cmp.Or(cmp.Compare(revisionNumber(revisionOf(a)), revisionNumber(revisionOf(b))), cmp.Compare(newest(a), newest(b)), strings.Compare(a, b))
}

// Newest returns the newest of an account's JWTs that the operator signed, and the revocations of them all.
func (d *Dir) Newest(a *Account, held []string, now time.Time) (token string, revoked jwt.RevocationList) {
	signed := d.Signed(a.Public, held)
	if len(signed) > 0 {
		token = slices.MaxFunc(signed, byAge)
	}
	return token, Revocations(append(signed, a.JWT), now)[a.Public]
}

// RevokeOnly is [Dir.DenyOnly] without signing keys.
func (d *Dir) RevokeOnly(a *Account, held []string, more jwt.RevocationList, now time.Time) (string, error) {
	return d.DenyOnly(a, held, more, nil, now)
}

// DenyOnly returns the servers' newest JWT of an account with the denials of all versions, more revocations, and without some signing keys.
// It changes no other claim and writes nothing, so a stale directory can revoke without bringing back its old keys and permissions. It signs
// only if that JWT lacks something, and returns "" if no server has the account.
func (d *Dir) DenyOnly(a *Account, held []string, more jwt.RevocationList, untrust []string, now time.Time) (string, error) {
	base, revoked := d.Newest(a, held, now)
	if base == "" {
		return "", nil
	}
	held = d.Signed(a.Public, held)
	next, err := tokenEntries(base)
	if err != nil {
		return "", err
	}
	was := maps.Clone(next)
	if err := next.denyUntrusted(untrust, append(slices.Clone(held), a.JWT)...); err != nil {
		return "", err
	}
	next.revoke(revoked)
	next.revoke(more)
	if !reflect.DeepEqual(was, next) {
		next.dropCovered(len(base), now)
	}
	if reflect.DeepEqual(was, next) && newest(base) == newest(held...) {
		return base, nil
	}
	return d.signEntries(next.revised(revisionOf(base)), later(now, newest(held...)))
}
