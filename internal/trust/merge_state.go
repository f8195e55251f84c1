package trust

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"
)

// mergedSuffix is of the note beside an account's JWT that says what the next merge must know.
const mergedSuffix = ".merged"

// maxSeen is how many JWTs of an account are remembered. A server that was down for longer may come back with an older one.
const maxSeen = 64

// mergeState tells the parts of an account's JWT apart, and a JWT of another writer from an earlier one of this directory.
type mergeState struct {
	Others    []string  `json:"others,omitempty"`    // positions of what other writers put into the claims, sorted; the rest this directory applied last
	Removed   []string  `json:"removed,omitempty"`   // positions that this directory took out, which an older copy of the account still has; sorted
	Seen      []seenJWT `json:"seen"`                // the last JWTs that this directory wrote or merged, without the one that is there now
	Since     int64     `json:"since"`               // when the newest JWT of another writer that was merged was issued
	Forgotten int64     `json:"forgotten,omitempty"` // a JWT issued until then may be this directory's own, although it is not in Seen
	Unnoted   int64     `json:"unnoted,omitempty"`   // until then, removed signing keys were not noted in Removed
}

// seenJWT is a JWT that says nothing new.
type seenJWT struct {
	SHA256 string `json:"sha256"`
	Issued int64  `json:"iat"`
}

// mergeNote is written before the JWT that it is about, so it also keeps what holds until that JWT is there.
type mergeNote struct {
	mergeState
	Before *mergeBefore `json:"before,omitempty"`
}

type mergeBefore struct {
	JWT string `json:"sha256"` // of the JWT that was to be replaced
	mergeState
}

func mergedRel(space, account string) string { return accountRel(space, account) + mergedSuffix }

// readMerged completes an account with its merge state. Without a note all of the account is what this directory applied last: so it is
// in a directory of a release that did not merge.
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

// writeMerged notes the state of the JWT that is about to replace that of an account.
func (d *Dir) writeMerged(a *Account, next mergeState) error {
	return d.writeNote(mergedRel(a.Space, a.Account), mergeNote{next, &mergeBefore{digest(a.JWT), a.state}})
}

func digest(token string) string {
	sum := sha256.Sum256([]byte(token))
	return hex.EncodeToString(sum[:])
}

// isNews reports whether a JWT of the account comes from another writer and was not merged yet. When it was issued does not tell: the
// other writer's clock may be behind, and the directory's JWTs may be dated ahead.
func (a *Account) isNews(token string) bool {
	sum := digest(token)
	return token != a.JWT && !slices.ContainsFunc(a.state.Seen, func(s seenJWT) bool { return s.SHA256 == sum })
}

// inDoubt reports whether a JWT that is news may be older than what was merged before. What such a JWT lacks was perhaps not yet there,
// so it takes nothing away.
func (a *Account) inDoubt(issued int64) bool {
	return issued < a.state.Since || issued <= a.state.Forgotten
}

// follow is what is known of JWTs once the next one is made from the account and the news.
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

// kept says what other writers put into an account, for a plan. Revocations are counted: there can be thousands.
func kept(others []string) []string {
	out := []string{}
	users := 0
	for _, path := range others {
		if strings.HasPrefix(path, revocations+".") {
			users++
			continue
		}
		out = append(out, printable(path)+": not of this directory")
	}
	if users > 0 {
		out = append(out, fmt.Sprintf("%s: %d not of this directory", revocations, users))
	}
	return out
}

// withOthers adds a hint to an error of claims that were valid until they were merged.
func withOthers(err error, kept []string) error {
	if len(kept) == 0 {
		return err
	}
	return withHint(err, "another program wrote a part of the account that does not go with the rest: change it there")
}
