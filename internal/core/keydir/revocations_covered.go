package keydir

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/core/signer"
	"github.com/cotalctl/cotalctl/internal/nats/jwtsize"
)

// manyRevocations is how many covered revocations it takes for "*" to replace them. Even an account that a hardware token signs has room for more.
const manyRevocations = spareRevocations / 2

// coveredRel is the file with the revocations that have left an account's JWT because "*" covers them. A server no longer needs them, but
// mint does: a user who was revoked by key must not be renewed along with all the others.
func coveredRel(space, account string) string { return accountRel(space, account) + ".covered" }

// RevokedByKey returns the time of a user's own revocation, even if "*" has replaced it in the JWT.
func (a *Account) RevokedByKey(user string) (at int64, revoked bool) {
	if at, revoked = a.Claims.Revocations[user]; !revoked {
		at, revoked = a.covered[user]
	}
	return at, revoked
}

// withoutCovered returns the revocations of an older JWT that are worth adding to the current ones. It leaves out each revocation that has
// left the account's JWT (see [coveredRel]) and that the "*" in current still covers. Otherwise the older JWT would bring them all back.
func (a *Account) withoutCovered(older, current jwt.RevocationList) jwt.RevocationList {
	out := maps.Clone(older)
	maps.DeleteFunc(out, func(user string, at int64) bool { return at <= a.covered[user] && at < current[jwt.All] })
	return out
}

// dropCovered removes and returns the revocations that are older than the revocation of "*". size is the length of the account's last JWT. A few
// revocations in a small JWT stay, because other copies of the directory and earlier releases can read them only there.
func (e entries) dropCovered(size int, now time.Time) jwt.RevocationList {
	all := position{claim: revocations, name: jwt.All}
	if e[all] == nil || isFutureRevokeAll(all, e[all], now) {
		return nil
	}
	covered := jwt.RevocationList{}
	for p, at := range e {
		if p.claim == revocations && seconds(at) < seconds(e[all]) {
			covered[p.name] = seconds(at)
		}
	}
	if len(covered) < manyRevocations && size < jwt.MaxTokenSize/2 {
		return nil
	}
	e.dropRevocations(covered)
	return covered
}

func (e entries) dropRevocations(users jwt.RevocationList) {
	for user := range users {
		delete(e, position{claim: revocations, name: user})
	}
}

// dropCovered is [entries.dropCovered] for the outcome of a merge. It computes m.diff from the enforced claims again, so that the plan has one
// line for all dropped revocations, and not one for each.
func (m *merged) dropCovered(enforced entries, size int, now time.Time) jwt.RevocationList {
	covered := m.entries.dropCovered(size, now)
	if len(covered) == 0 {
		return nil
	}
	paths := map[string]bool{}
	for user := range covered {
		paths[position{claim: revocations, name: user}.String()] = true
	}
	m.others = slices.DeleteFunc(m.others, func(path string) bool { return paths[path] })
	rest := maps.Clone(enforced)
	rest.dropRevocations(covered)
	m.diff = rest.diff(m.entries)
	if dropped := len(enforced) - len(rest); dropped > 0 {
		m.diff = append(m.diff, fmt.Sprintf("%s: %d that * covers → absent", revocations, dropped))
	}
	return covered
}

// writeCovered adds more to the file at [coveredRel], and removes the users in expired. Call it before the JWT is written.
func (d *Dir) writeCovered(a *Account, more jwt.RevocationList, expired []string) error {
	next := jwt.RevocationList{}
	maps.Copy(next, a.covered)
	for user, at := range more {
		next[user] = max(next[user], at)
	}
	for _, user := range expired {
		delete(next, user)
	}
	if maps.Equal(next, a.covered) {
		return nil
	}
	return d.writeJSON(coveredRel(a.Space, a.Account), next)
}

// RevocationsWarning is [jwtsize.RevocationsWarning] with its remedy, for an account of the directory. maxPayload is 0 if unknown.
func RevocationsWarning(d *Dir, a *Account, maxPayload int) string {
	if len(a.Claims.Revocations) == 0 {
		return ""
	}
	limit := cmp.Or(maxPayload, jwt.MaxTokenSize)
	if key, _ := AgentKey(d, d.SignerKey()); key != nil { // an ssh-agent signs only so many bytes; signing reports the errors
		if agent, err := AgentOf(d); err == nil {
			limit = min(limit, cmp.Or(agent.record.Limit, signer.TokenLimit))
		}
	}
	warning := jwtsize.RevocationsWarning(a.Claims.Revocations, len(a.JWT), limit)
	if warning == "" {
		return ""
	}
	return warning + "; " + jwtsize.RevocationsRemedy
}

// WarnOfRevocations prints the [RevocationsWarning] of each account of a space. It skips what it cannot read.
func WarnOfRevocations(notes io.Writer, d *Dir, space string, maxPayload int) {
	ids, _ := d.AccountIDs(space)
	for _, id := range ids {
		a, err := d.Account(space, id)
		if err != nil {
			continue
		}
		if warning := RevocationsWarning(d, a, maxPayload); warning != "" {
			fmt.Fprintf(notes, "cotalctl: warning: account %s %s\n", a.Name, warning)
		}
	}
}
