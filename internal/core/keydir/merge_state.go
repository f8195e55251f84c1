package keydir

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// mergedSuffix names the file next to an account's JWT that stores its mergeState.
const mergedSuffix = ".merged"

// maxSeen is how many JWTs of an account the directory remembers. A server that was down for long may come back with an older JWT.
const maxSeen = 64

// mergeState records which entries of an account belong to other writers, and which JWTs the directory has already seen. It has no full
// copy of the last version, which would store thousands of revocations twice.
type mergeState struct {
	Others    []string  `json:"others,omitempty"`    // positions of other writers' entries, sorted
	Removed   []string  `json:"removed,omitempty"`   // positions that this directory removed and an older copy may still have, sorted
	Seen      []seenJWT `json:"seen"`                // recent JWTs that this directory wrote or merged, except the current one
	Revisions []string  `json:"revisions,omitempty"` // recent revisions that this directory wrote, the oldest first
	Since     int64     `json:"since"`               // iat of the newest merged JWT of another writer
	Forgotten int64     `json:"forgotten,omitempty"` // a JWT issued up to this time may be the directory's own, even if not in Seen
	Unnoted   int64     `json:"unnoted,omitempty"`   // signing keys removed up to this time are missing from Removed
}

// seenJWT identifies a JWT that needs no merging.
type seenJWT struct {
	SHA256 string `json:"sha256"`
	Issued int64  `json:"iat"`
}

// mergeRecord is the stored mergeState. It is written before the new JWT, so it keeps the old JWT's state too, in case the run is killed.
type mergeRecord struct {
	mergeState
	Before *mergeBefore `json:"before,omitempty"`
}

type mergeBefore struct {
	JWT string `json:"sha256"` // digest of the JWT being replaced
	mergeState
}

func mergedRel(space, account string) string { return accountRel(space, account) + mergedSuffix }

// readMerged loads an account's merge state. Older releases wrote none, and all claims then count as the directory's own.
func (d *Dir) readMerged(a *Account) error {
	var record mergeRecord
	if _, err := d.readJSON(mergedRel(a.Space, a.Account), &record); err != nil {
		return err
	}
	a.state = record.mergeState
	if record.Before != nil && record.Before.JWT == digest(a.JWT) {
		a.state = record.Before.mergeState
	}
	if a.state.Seen == nil { // an earlier release kept no digests, so the directory may have written any older JWT
		a.state.Seen = []seenJWT{}
		a.state.Forgotten, a.state.Unnoted = a.Claims.IssuedAt-1, a.Claims.IssuedAt-1
	}
	return nil
}

// writeMerged stores the state for the JWT that is about to replace a.JWT.
func (d *Dir) writeMerged(a *Account, next mergeState) error {
	return d.writeJSON(mergedRel(a.Space, a.Account), mergeRecord{next, &mergeBefore{digest(a.JWT), a.state}})
}

func digest(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

// isUnmerged reports whether a JWT comes from another writer and is not merged yet. The issue time cannot decide this: the other writer's clock may
// be slow, and the directory's JWTs may be dated ahead.
func (a *Account) isUnmerged(token string) bool {
	sum := digest(token)
	return token != a.JWT && !slices.ContainsFunc(a.state.Seen, func(s seenJWT) bool { return s.SHA256 == sum })
}

// mayBeOutdated reports whether an unmerged JWT is older than the last merged JWT, or no newer than a JWT that was dropped from Seen. Such a JWT may
// predate an entry, so a missing entry does not mean that the entry was removed.
func (a *Account) mayBeOutdated(issued int64) bool {
	return issued < a.state.Since || issued <= a.state.Forgotten
}

// nextState returns the next merge state, in which a.JWT and the JWTs in unmerged count as merged.
func (a *Account) nextState(unmerged []*Account) mergeState {
	out := a.state
	out.Seen = append(slices.Clone(out.Seen), seenJWT{digest(a.JWT), a.Claims.IssuedAt})
	for _, n := range unmerged {
		out.Seen = append(out.Seen, seenJWT{digest(n.JWT), n.Claims.IssuedAt})
		out.Since = max(out.Since, n.Claims.IssuedAt)
	}
	for len(out.Seen) > maxSeen {
		out.Forgotten, out.Seen = max(out.Forgotten, out.Seen[0].Issued), out.Seen[1:]
	}
	return out
}

// keptLines returns plan lines for other writers' entries. Revocations are only counted, because there can be thousands.
func keptLines(others []string) []string {
	out := []string{}
	users := 0
	for _, path := range others {
		if strings.HasPrefix(path, revocations+".") {
			users++
			continue
		}
		out = append(out, textfmt.Printable(path)+": added by another program")
	}
	if users > 0 {
		out = append(out, fmt.Sprintf("%s: %d added by another program", revocations, users))
	}
	return out
}

// withOthersHint adds a hint to a validation error if other writers' claims may have caused it.
func withOthersHint(err error, kept []string) error {
	if len(kept) == 0 {
		return err
	}
	return exit.WithHint(err, "claims that another program added conflict with the rest of the account: change them with that program")
}
