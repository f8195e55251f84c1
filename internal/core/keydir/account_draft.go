package keydir

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/jwtsize"
)

// ErrTooLarge is returned for an account JWT that exceeds a server's max_payload, or what jwt/v2 decodes.
var ErrTooLarge = errors.New("account JWT is too large")

// AccountPlan is what [Dir.EnsureAccount] would do.
type AccountPlan struct {
	Change Change   // relative to the newest JWT, on the servers or in the directory
	Diff   []string // the differences from that JWT
	Kept   []string // other writers' claims, which are preserved
	Adopt  bool     // the servers' JWT already matches the spec, so the directory stores it unchanged
}

// accountDraft is the next JWT of an account, not yet signed.
type accountDraft struct {
	AccountPlan
	text  string // the JWT without its signature; the whole JWT if Adopt is set; "" if nothing changes
	state mergeState

	covered jwt.RevocationList // the revocations that "*" replaces
	expired []string           // the users whose revocations are no longer needed
}

// draft merges the spec into the newest JWT of an account, which is old.JWT or one of the servers' JWTs (s.Held). It fails on a conflict, and
// if another copy of the directory has changed the account, unless s.Adopt is set.
//
// The revision rises if the directory's own claims change the JWT, if the directory takes over from another copy, or if s.Revise is set.
// A new JWT is drafted unless the newest JWT already has the merged claims and that revision, and can keep its date.
func (d *Dir) draft(s AccountSpec, old *Account) (*accountDraft, error) {
	superseded := d.CheckCurrent(old, s.Held)
	if superseded != nil && !s.Adopt {
		return nil, superseded
	}
	unmerged, err := d.unmergedJWTs(s, old)
	if err != nil {
		return nil, err
	}
	base := old
	if len(unmerged) > 0 {
		base = unmerged[len(unmerged)-1] // the newest
	}
	m, err := s.threeWay(old, unmerged, base)
	if err != nil {
		return nil, err
	}
	out := m.merge()
	ownChange := len(out.diff) > 0 && m.changesOwn()
	revise := s.Revise || superseded != nil || ownChange
	next := &accountDraft{state: old.nextState(unmerged)}
	if superseded != nil { // the directory takes over, so another copy's block no longer counts
		for _, token := range slice.Filter(s.Held, BlocksConnections) {
			next.state.Seen = append(next.state.Seen, seenJWT{digest(token), lastIssued(token)})
		}
	}
	if revise || len(out.diff) > 0 { // drop needless revocations only along with another change
		if next.expired, err = d.expiredUsers(s.Space, s.Now, revise); err != nil {
			return nil, err
		}
		if m.drop(next.expired) {
			out = m.merge()
		}
		next.covered = out.dropCovered(m.enforced, len(base.JWT), s.Now)
	}
	if s.Reclaim { // overwrite other writers' changes to the scopes of signing keys
		out.conflicts = slices.DeleteFunc(out.conflicts, func(c Conflict) bool { return strings.HasPrefix(c.Path, signingKeys+".") })
	}
	if len(out.conflicts) > 0 {
		return nil, &ConflictError{Account: old.Name, Conflicts: out.conflicts}
	}
	next.AccountPlan = AccountPlan{Change: Update, Diff: out.diff, Kept: keptLines(out.others)}
	next.state.Others, next.state.Removed = out.others, m.removedPositions()
	revision := revisionOf(old.JWT)
	if revise { // remember the last maxSeen revisions, by which CheckCurrent recognizes the directory's own JWTs
		had := append(slices.Clone(old.state.Revisions), revision)
		next.state.Revisions = had[max(0, len(had)-maxSeen):]
		revision = s.nextRevision(old, out.diff)
	}
	baseMatches := len(out.diff) == 0 && revisionOf(base.JWT) == revision
	redate := s.Keep && NeedsDate(d, base.JWT, s.Held) // a push asks with Keep, so no plan shows a change of only the date
	keepsDate := base.Claims.IssuedAt >= old.Claims.IssuedAt && !redate
	if baseMatches && keepsDate {
		next.Change = None
		if base != old { // store the servers' JWT as it is
			next.Adopt = true
			next.text = base.JWT
		}
		return next, nil
	}
	next.text, err = out.entries.revised(revision).unsigned(d.SignerKey(), d.nextDate(s.Now, old.JWT, d.Signed(old.Public, s.Held)))
	if err != nil {
		return nil, withOthersHint(err, next.Kept)
	}
	return next, s.fits(next.text, len(base.Claims.Revocations))
}

// threeWay collects the inputs of the merge. unmerged has the servers' JWTs with other writers' changes. base is the newest of them, or else old.
func (s AccountSpec) threeWay(old *Account, unmerged []*Account, base *Account) (threeWay, error) {
	m := threeWay{removed: s.stillRemoved(old, unmerged)}
	c, err := s.compose(old, accountKeys{Identity: old.Public, Signing: old.Signing}, base.Claims.Imports)
	if err != nil {
		return m, err
	}
	last, lastErr := tokenEntries(old.JWT)
	enforced, enforcedErr := tokenEntries(base.JWT)
	next, nextErr := claimsEntries(c)
	defaults, defaultsErr := defaultEntries(old.Public)
	if err := errors.Join(lastErr, enforcedErr, nextErr, defaultsErr); err != nil {
		return m, fmt.Errorf("account %s: %w", old.Name, err)
	}
	onServers, err := old.withUnmerged(last, unmerged, defaults, s.Now)
	if err != nil {
		return m, fmt.Errorf("account %s: %w", old.Name, err)
	}
	others := map[string]bool{}
	for _, path := range old.state.Others {
		others[path] = true
	}
	m.last = last.explicit(defaults, others)
	m.next = next.explicit(defaults, nil)
	m.onServers, m.defaults, m.enforced = onServers, defaults, enforced
	if s.Keep {
		m.next = m.lastWithNextKeys()
	}
	m.joinUntrusted(s.Untrust, last)
	// Earlier releases set no consumer limit. Adding the limit is not the user's change, so it must not cause a conflict.
	if consumers := (position{claim: limits, name: "consumer"}); reflect.DeepEqual(m.last[consumers], any(json.Number("-1"))) {
		m.last[consumers] = m.next[consumers]
	}
	return m, nil
}

// stillRemoved returns the positions that stay removed even if another writer pushes them again. Removed signing keys always stay removed.
// Other claims may be added again once the removal has reached the servers: one has old.JWT, and no unmerged JWT has another revision.
func (s AccountSpec) stillRemoved(old *Account, unmerged []*Account) []string {
	removed := slices.Clone(old.state.Removed)
	otherRevision := slices.ContainsFunc(unmerged, func(n *Account) bool { return revisionOf(n.JWT) != revisionOf(old.JWT) })
	if slices.Contains(s.Held, old.JWT) && !otherRevision {
		removed = slices.DeleteFunc(removed, func(path string) bool { return !strings.HasPrefix(path, signingKeys+".") })
	}
	return s.withUntrusted(removed)
}

// lastWithNextKeys returns the claims for [AccountSpec.Keep]: m.last, with the signing keys and revocations of m.next. An import that both
// have is taken from m.next too, because a new key may have signed its token.
func (m threeWay) lastWithNextKeys() entries {
	kept := m.next.overlay(m.last, signingKeys, revocations)
	for p, value := range m.next {
		if p.claim == imports && kept[p] != nil {
			kept[p] = value
		}
	}
	return kept
}

// fits refuses a JWT that is too large for the servers. text lacks the signature, and revoked is how many revocations the account has so far.
func (s AccountSpec) fits(text string, revoked int) error {
	size, most := len(text)+1+signatureSize, min(jwt.MaxTokenSize, cmp.Or(s.MaxJWT, jwt.MaxTokenSize))
	if size <= most {
		return nil
	}
	hint := "move some profiles to another account; revocations are dropped once their credentials have expired"
	if size <= jwt.MaxTokenSize { // only the servers' max_payload is exceeded
		hint = "raise max_payload on every server; revocations are dropped once their credentials have expired"
	}
	if revoked >= manyRevocations {
		hint += "; " + jwtsize.RevocationsRemedy
	}
	return exit.WithHint(fmt.Errorf("account %s: %w: it would have %d bytes, but the limit is %d", accountName(s.Space, s.Account), ErrTooLarge, size, most),
		hint)
}
