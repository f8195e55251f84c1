package keydir

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// KVRevocation records a revocation that is stored in a bucket or stream, where a restore would undo it. It is a line of a space's lockouts.jsonl.
type KVRevocation struct {
	At   time.Time `json:"at"`
	Kind string    `json:"kind"`

	// For RevokedEntry: the bucket entry, whose field "state" a restore sets again.
	Account  string `json:"account,omitempty"` // see [AccountID]
	Bucket   string `json:"bucket,omitempty"`
	Key      string `json:"key,omitempty"`
	Ledgered bool   `json:"ledgered,omitempty"` // only the plane may create the entry, so a restore leaves a missing one alone
	State    string `json:"state,omitempty"`    // the value to set, such as "frozen"; "" stands for "revoked"

	// For ByPlane.
	Operation json.RawMessage `json:"operation,omitempty"`
	Step      string          `json:"step,omitempty"` // what the administrator must still do after the plane has repeated Operation
}

// The kinds of [KVRevocation]. The last two are not revocations, but markers between them.
const (
	RevokedEntry = "entry"    // an entry of a bucket was marked as revoked
	ByPlane      = "plane"    // an operation of the plane, which only the plane can repeat
	Restored     = "restored" // a restore has reset the streams to the time At
	Repeated     = "repeated" // the plane has repeated the revocations that the restores before this line undid
)

func kvRevocationsPath(dir, space string) string {
	return filepath.Join(dir, "spaces", space, "lockouts.jsonl")
}

// AddKVRevocation appends KV revocations to a space's lockouts.jsonl. It needs no lock.
func AddKVRevocation(dir, space string, all ...KVRevocation) error {
	var lines bytes.Buffer
	for _, l := range all {
		l.At = l.At.UTC()
		if err := json.NewEncoder(&lines).Encode(l); err != nil {
			return err
		}
	}
	return appendSynced(kvRevocationsPath(dir, space), lines.Bytes())
}

// KVRevocations returns a space's KV revocations in the order of the file. It skips a line that a killed process left unfinished.
func KVRevocations(dir, space string) (all []KVRevocation, err error) {
	text, err := os.ReadFile(kvRevocationsPath(dir, space))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for line := range bytes.Lines(text) {
		var l KVRevocation
		if json.Unmarshal(line, &l) == nil {
			all = append(all, l)
		}
	}
	return all, err
}

// KVRevocationsSince returns the KV revocations of a kind that a backup may lack. backup is the time when that backup began.
func KVRevocationsSince(all []KVRevocation, kind string, backup time.Time) []KVRevocation {
	return slice.Filter(all, func(l KVRevocation) bool { return l.Kind == kind && !l.At.Before(backup) })
}

// UndoneByRestore returns the operations of the plane that a restore has undone, and that the plane has not repeated yet.
func UndoneByRestore(all []KVRevocation) (undone []KVRevocation) {
	for at, line := range all {
		switch line.Kind {
		case Restored:
			undone = append(undone, KVRevocationsSince(all[:at], ByPlane, line.At)...)
		case Repeated:
			undone = nil
		}
	}
	return undone
}
