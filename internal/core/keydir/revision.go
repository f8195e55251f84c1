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

// revisionTag is the prefix of the tag with an account's revision, such as cotalctl-rev:7-1f0c9a2e. Each change other than a revocation raises the
// revision. So a copy of the directory can tell that the servers have changes that the copy never saw.
const revisionTag = "cotalctl-rev:"

// ErrSuperseded means that this copy of the directory is superseded: another copy has changed an account on the servers.
var ErrSuperseded = errors.New("this directory is out of date")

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

// hadRevision reports whether a directory has had the revision tag. remembered lists its recent revisions, the oldest first. A revision that is
// older than all of them counts too, because the directory may have forgotten it.
func hadRevision(remembered []string, tag string) bool {
	return slices.Contains(remembered, tag) || revisionNumber(tag) < revisionNumber(remembered[0])
}

// revised returns a copy of e with the revision tag added. If tag is "", it adds nothing.
func (e entries) revised(tag string) entries {
	out := maps.Clone(e)
	if tag != "" {
		out[position{claim: tags, name: tag}] = tag
	}
	return out
}

// nextRevision returns a revision tag above the directory's and the servers' revisions. Its suffix tells apart two copies with the same number.
func (s AccountSpec) nextRevision(old *Account, diff []string) string {
	n := revisionNumber(revisionOf(old.JWT))
	for _, token := range s.Held { // the servers' JWTs
		n = max(n, revisionNumber(revisionOf(token)))
	}
	return fmt.Sprintf("%s%d-%.8s", revisionTag, n+1, digest(fmt.Sprint(old.JWT, s.Now.UnixNano(), diff)))
}

// CheckCurrent fails with [ErrSuperseded] if a server's JWT has a revision that this directory did not write. It accepts a revision that the directory
// has adopted, or that is older than all revisions that the directory remembers. It fails with [ErrBlocked] after a move by another copy.
func (d *Dir) CheckCurrent(a *Account, serverJWTs []string) error {
	if err := d.checkNotBlocked(a, serverJWTs); err != nil {
		return err
	}
	own := append(slices.Clone(a.state.Revisions), revisionOf(a.JWT))
	for _, token := range serverJWTs {
		tag := revisionOf(token)
		if tag == "" || hadRevision(own, tag) {
			continue
		}
		if adopted := !a.isUnmerged(token); adopted {
			continue
		}
		if c, err := d.decodeAccount(token); err == nil && c.Subject == a.Public {
			undone := ""
			if IsProvisional(a.JWT) {
				undone = UndoneHint
			}
			return exit.Refused(fmt.Errorf("%w: another copy of it has changed account %s on the servers", ErrSuperseded, a.Name),
				undone+"use that copy; if it is lost, run cotalctl provision space "+a.Space+" --adopt with the same --dir and --server")
		}
	}
	return nil
}

// Signed returns the tokens that the operator signed for an account. A resolver also returns other JWTs, but its server does not enforce them.
func (d *Dir) Signed(account string, tokens []string) []string {
	return slices.DeleteFunc(slices.Clone(tokens), func(token string) bool {
		c, err := d.decodeAccount(token)
		return err != nil || c.Subject != account
	})
}

// oldestFirst orders the JWTs of an account by revision, and then by date.
func oldestFirst(a, b string) int {
	return cmp.Or(cmp.Compare(revisionNumber(revisionOf(a)), revisionNumber(revisionOf(b))), cmp.Compare(lastIssued(a), lastIssued(b)),
		strings.Compare(a, b))
}

// Newest returns the newest of the servers' JWTs that the operator signed, and the revocations of all such JWTs and of a.JWT.
func (d *Dir) Newest(a *Account, serverJWTs []string, now time.Time) (token string, revoked jwt.RevocationList) {
	signed := d.Signed(a.Public, serverJWTs)
	if len(signed) > 0 {
		token = slices.MaxFunc(signed, oldestFirst)
	}
	return token, Revocations(append(signed, a.JWT), now)[a.Public]
}

// RevokeOnly is like [Dir.DenyOnly], but is given no signing keys to remove.
func (d *Dir) RevokeOnly(a *Account, serverJWTs []string, more jwt.RevocationList, now time.Time) (string, error) {
	return d.DenyOnly(a, serverJWTs, more, nil, now)
}

// DenyOnly returns the servers' newest JWT of an account, with the revocations in more and without the signing keys in untrust. It also applies the
// revocations and untrusted keys of all other versions. It changes no other claim and writes nothing, so a superseded directory can revoke without
// bringing back old keys and permissions. It signs only if needed, and returns "" if no server has the account.
func (d *Dir) DenyOnly(a *Account, serverJWTs []string, more jwt.RevocationList, untrust []string, now time.Time) (string, error) {
	base, revoked := d.Newest(a, serverJWTs, now)
	if base == "" {
		return "", nil
	}
	serverJWTs = d.Signed(a.Public, serverJWTs)
	next, err := tokenEntries(base)
	if err != nil {
		return "", err
	}
	was := maps.Clone(next)
	if err := next.removeUntrusted(untrust, append(slices.Clone(serverJWTs), a.JWT)...); err != nil {
		return "", err
	}
	next.revoke(revoked)
	next.revoke(more)
	if !reflect.DeepEqual(was, next) {
		next.dropCovered(len(base), now) // the revocations that "*" makes needless
	}
	// base has the highest revision, but resolvers keep the JWT with the latest date. If that is another JWT, base must be signed again.
	hasLatestDate := lastIssued(base) == lastIssued(serverJWTs...)
	if reflect.DeepEqual(was, next) && hasLatestDate && !NeedsDate(d, base, serverJWTs) {
		return base, nil
	}
	return d.signEntries(next.revised(revisionOf(base)), d.nextDate(now, base, serverJWTs))
}
