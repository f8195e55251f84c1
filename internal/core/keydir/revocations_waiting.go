package keydir

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

// WaitingFolder is the folder of a space for deferred revocation sets. A command defers its set if it cannot get the accounts lock, or
// the lease of a shared state.
const WaitingFolder = "denials"

// RevocationSet lists users to revoke and signing keys to remove. Sets can be applied in any order, and more than once.
type RevocationSet struct {
	Users   map[string]jwt.RevocationList `json:"users,omitempty"`   // by the account's public key
	Signers map[string][]string           `json:"signers,omitempty"` // signing keys to remove, by the account's public key
	Keys    []string                      `json:"keys,omitempty"`    // all users that the command named, even if they are revoked already
	Given   []Issued                      `json:"given,omitempty"`   // the credentials of those users, which the directory may have no record of
	Exact   bool                          `json:"exact,omitempty"`   // later credentials of the users stay valid
	Log     string                        `json:"log,omitempty"`     // the log line, if the command could not write it
}

func revocationSetsRel(space string) string { return filepath.Join("spaces", space, WaitingFolder) }

// AddWaiting stores a revocation set for the next command that locks the accounts. It needs no lock, because each set has its own file.
func AddWaiting(d *Dir, space string, set RevocationSet) error {
	text, err := json.Marshal(set)
	if err != nil {
		return err
	}
	if err := d.mkdir(revocationSetsRel(space)); err != nil {
		return err
	}
	return files.Replace(d.join(filepath.Join(revocationSetsRel(space), digest(string(text))[:16]+".json")), text)
}

// HasWaiting reports whether a space has revocation sets that wait to be applied.
func HasWaiting(d *Dir, space string) bool {
	names, err := d.list(revocationSetsRel(space))
	return err != nil || slices.ContainsFunc(names, isRevocationSet)
}

func isRevocationSet(name string) bool { return strings.HasSuffix(name, ".json") && !source.Junk(name) }

// TakeWaiting calls apply with each deferred revocation set of a space. It then writes the set's log line, and removes the set's file.
func TakeWaiting(d *Dir, space string, apply func(RevocationSet) error) error {
	names, err := d.list(revocationSetsRel(space))
	for _, name := range slice.Filter(names, isRevocationSet) {
		rel := filepath.Join(revocationSetsRel(space), name)
		set, err := d.readWaiting(rel)
		if err != nil {
			return err
		}
		if err := apply(set); err != nil {
			return err
		}
		if set.Log != "" {
			_ = AppendLines(d.join(filepath.Dir(logRel(space))), []byte(set.Log)) // the log must not stop a revocation
		}
		if err := d.removeFile(rel); err != nil {
			return err
		}
	}
	return err
}

// Waiting returns the revocation sets that wait in the folder of a space. It skips a file that it cannot read; [TakeWaiting] reports that.
func Waiting(folder string) (sets []RevocationSet) {
	entries, _ := source.ReadDir(filepath.Join(folder, WaitingFolder)) // the folder usually does not exist
	for _, e := range entries {
		var set RevocationSet
		text, _ := readRegular(filepath.Join(folder, WaitingFolder, e.Name()))
		if isRevocationSet(e.Name()) && json.Unmarshal(text, &set) == nil {
			sets = append(sets, set)
		}
	}
	return sets
}

// Revokes reports whether the set invalidates a credential.
func (s RevocationSet) Revokes(i Issued) bool {
	revoked := s.Users[i.Account].IsRevoked(i.User, time.Unix(i.IssuedAt, 0))
	return revoked || slices.Contains(s.Signers[i.Account], i.Issuer)
}

// CheckWaiting fails if a space has a waiting revocation set that cannot be read.
func CheckWaiting(d *Dir, space string) error {
	names, err := d.list(revocationSetsRel(space))
	for _, name := range slice.Filter(names, isRevocationSet) {
		if _, err := d.readWaiting(filepath.Join(revocationSetsRel(space), name)); err != nil {
			return err
		}
	}
	return err
}

func (d *Dir) readWaiting(rel string) (set RevocationSet, err error) {
	if _, err := d.readJSON(rel, &set); err != nil {
		return set, exit.WithHint(err, "remove the file, and repeat the last revocations")
	}
	return set, nil
}
