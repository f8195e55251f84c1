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

// maxSeen is how many JWTs of an account are remembered. A server that was down for longer may come back with an older one.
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

// mergeNote is the stored mergeState. It is written before the new JWT, so it also keeps the old JWT's state in case the run is killed in
// between.
type mergeNote struct {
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
	var note mergeNote
	if _, err := d.readNote(mergedRel(a.Space, a.Account), &note); err != nil {
		return err
	}
	a.state = note.mergeState
	if note.Before != nil && note.Before.JWT == digest(a.JWT) {
		a.state = note.Before.mergeState
	}
	if a.state.Seen == nil { // an earlier release kept no digests: every JWT before this one may be its own
		a.state.Seen = []seenJWT{}
		a.state.Forgotten, a.state.Unnoted = a.Claims.IssuedAt-1, a.Claims.IssuedAt-1
	}
	return nil
}

// writeMerged stores the state for the JWT that is about to replace a's.
func (d *Dir) writeMerged(a *Account, next mergeState) error {
	return d.writeNote(mergedRel(a.Space, a.Account), mergeNote{next, &mergeBefore{digest(a.JWT), a.state}})
}

func digest(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

// isNews reports whether a JWT comes from another writer and is not merged yet. The issue time cannot decide this: the other writer's clock
// may be slow, and the directory's JWTs may be dated ahead.
func (a *Account) isNews(token string) bool {
	sum := digest(token)
	return token != a.JWT && !slices.ContainsFunc(a.state.Seen, func(s seenJWT) bool { return s.SHA256 == sum })
}

// inDoubt reports whether an unmerged JWT may be older than one that was already merged. Such a JWT may predate an entry, so its lack of
// the entry is not a removal. That is so if it is older than a forgotten JWT, or than the last one merged.
func (a *Account) inDoubt(issued int64) bool {
	return issued < a.state.Since || issued <= a.state.Forgotten
}

// follow returns the next merge state, in which a's current JWT and the JWTs in news count as merged.
func (a *Account) follow(news []*Account) mergeState {
	out := a.state
	out.Seen = append(slices.Clone(out.Seen), seenJWT{digest(a.JWT), a.Claims.IssuedAt})
	for _, n := range news {
		out.Seen = append(out.Seen, seenJWT{digest(n.JWT), n.Claims.IssuedAt})
		out.Since = max(out.Since, n.Claims.IssuedAt)
	}
	for len(out.Seen) > maxSeen {
		out.Forgotten, out.Seen = max(out.Forgotten, out.Seen[0].Issued), out.Seen[1:]
	}
	return out
}

// kept returns plan lines for other writers' entries. Revocations are only counted, because there can be thousands.
func kept(others []string) []string {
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

// withOthers adds a hint to a validation error if other writers' claims may have caused it.
func withOthers(err error, kept []string) error {
	if len(kept) == 0 {
		return err
	}
	return exit.WithHint(err, "claims that another program added conflict with the rest of the account: change them with that program")
}
