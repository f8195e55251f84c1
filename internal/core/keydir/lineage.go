package keydir

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// originFile is an empty file in a space. A backup stores the file's [files.Stamp], to tell the original directory from a copy.
const originFile = "origin.lock"

// Stamp records in a bundle which directory the bundle comes from. It creates the space's origin.lock if that is missing.
func Stamp(d *Dir, space string, b *Bundle) error {
	path := d.join(filepath.Join("spaces", space, originFile))
	if files.Stamp(path) == "" {
		if err := files.Replace(path, nil); err != nil {
			return err
		}
	}
	b.Files[originFile] = []byte(files.Stamp(path))
	return nil
}

const sharedStamp = "shared"

// StampShared is like [Stamp] for a shared state. The stamp is a constant, because each run works on a new copy of the state.
func StampShared(b *Bundle) { b.Files[originFile] = []byte(sharedStamp) }

// Lineage says how a directory's version of a space relates to a backup's version.
type Lineage struct {
	Own *Bundle // the directory's version

	Ahead, Behind bool // the directory has a revision of an account that the backup lacks, and the reverse
	Lacks         bool // the backup has a credential or a revocation that the directory lacks
	Copy          bool // another directory made the backup
	OfShared      bool // a shared state made the backup
	Unstamped     bool // the backup does not say where it was made
}

// Compare compares a space that the directory has with the backup b.
func Compare(d *Dir, space string, b *Bundle, now time.Time) (l Lineage, err error) {
	if l.Own, err = d.bundle(space); err != nil {
		return l, err
	}
	l.Ahead = l.Own.hasRevisionBeyond(b)
	l.Behind = b.hasRevisionBeyond(l.Own)
	stamp := string(b.Files[originFile])
	l.Unstamped = stamp == ""
	l.OfShared = stamp == sharedStamp
	l.Copy = !l.Unstamped && !l.OfShared && stamp != files.Stamp(d.join(filepath.Join("spaces", space, originFile)))
	known := issueTimesOf(l.Own.Credentials(now))
	l.Lacks = slices.ContainsFunc(b.Credentials(now), func(i Issued) bool { return !known.covers(i) })
	for id, token := range b.Accounts { // a revocation raises no revision, and shows only in a later date
		l.Lacks = l.Lacks || lastIssued(token) > lastIssued(l.Own.Accounts[id])
	}
	return l, nil
}

func (b *Bundle) stateOf(id string) (state mergeState) {
	_ = json.Unmarshal(b.Files[filepath.Base(mergedRel("", id))], &state) // without this file, no earlier revision is known
	return state
}

// hasRevisionBeyond reports whether b has an account, or a revision of an account, that other has never had.
func (b *Bundle) hasRevisionBeyond(other *Bundle) bool {
	for id, token := range b.Accounts {
		remembered := append(other.stateOf(id).Revisions, revisionOf(other.Accounts[id]))
		if other.Accounts[id] == "" || !hadRevision(remembered, revisionOf(token)) {
			return true
		}
	}
	return false
}

// Credentials returns the records of unexpired credentials. It skips records that it cannot read.
func (b *Bundle) Credentials(now time.Time) (all []Issued) {
	var listedUsers Roster
	if json.Unmarshal(b.Files[listedUsersFile], &listedUsers) == nil && listedUsers.complete() {
		all = listedUsers.Records()
	}
	for _, text := range sorted.Values(b.Issued) {
		var i Issued
		if json.Unmarshal(text, &i) == nil {
			all = append(all, i)
		}
	}
	return slices.DeleteFunc(all, func(i Issued) bool { return i.Expires < now.Unix() })
}

// Signers returns the signing keys that the accounts trust.
func (b *Bundle) Signers() map[string]bool {
	keys := map[string]bool{}
	for _, token := range b.Accounts {
		if c, err := jwt.DecodeAccountClaims(token); err == nil { // Check reports the error
			for key := range c.SigningKeys {
				keys[key] = true
			}
		}
	}
	return keys
}

// Revives returns a signing key that b trusts although other has removed it, or "". It ignores keys that other programs added to b.
func (b *Bundle) Revives(other *Bundle) string {
	trusted := b.Signers()
	for _, id := range sorted.Keys(b.Accounts) {
		foreign := b.stateOf(id).Others
		for _, removed := range other.stateOf(id).Removed {
			if key := strings.TrimPrefix(removed, signingKeys+"."); trusted[key] && !slices.Contains(foreign, removed) {
				return key
			}
		}
	}
	return ""
}

// SameText reports whether two bundles have the same policy, or the same version of a contract.
func (b *Bundle) SameText(other *Bundle) bool {
	same := func(name string) bool { return bytes.Equal(b.Files[name], other.Files[name]) }
	return same(filepath.Base(PolicyFile(""))) && same(contractsFile)
}

// issueTimes maps a user key and a signing key to the issue time of their latest credential.
type issueTimes map[[2]string]int64

func issueTimesOf(records []Issued) issueTimes {
	l := issueTimes{}
	for _, i := range records {
		key := [2]string{i.User, i.Issuer}
		l[key] = max(l[key], i.IssuedAt)
	}
	return l
}

// covers reports whether l has the credential i, or a later one with the same keys.
func (l issueTimes) covers(i Issued) bool {
	at, known := l[[2]string{i.User, i.Issuer}]
	return known && at >= i.IssuedAt
}
