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

// Lockout is a line of a space's lockouts.jsonl. That file has the revocations which are stored in a stream, where a restore would undo them.
type Lockout struct {
	At   time.Time `json:"at"`
	Kind string    `json:"kind"`

	// For RevokedEntry.
	Account  string `json:"account,omitempty"` // see [AccountID]
	Bucket   string `json:"bucket,omitempty"`
	Key      string `json:"key,omitempty"`
	Ledgered bool   `json:"ledgered,omitempty"` // only the plane may create it
	State    string `json:"state,omitempty"`    // "" stands for revoked

	// For ByPlane.
	Operation json.RawMessage `json:"operation,omitempty"`
	Step      string          `json:"step,omitempty"` // what is left to the operator when the plane has repeated it
}

// The kinds of [Lockout].
const (
	RevokedEntry = "entry"
	ByPlane      = "plane"
	Restored     = "restored" // the streams have gone back to the time At
	Repeated     = "repeated" // the plane has taken up what those restores have undone
)

func lockoutsPath(dir, space string) string {
	return filepath.Join(dir, "spaces", space, "lockouts.jsonl")
}

// AddLockout appends lines. It needs no lock.
func AddLockout(dir, space string, all ...Lockout) error {
	var lines bytes.Buffer
	for _, l := range all {
		l.At = l.At.UTC()
		if err := json.NewEncoder(&lines).Encode(l); err != nil {
			return err
		}
	}
	return appendSynced(lockoutsPath(dir, space), lines.Bytes())
}

// Lockouts returns the lines in their order. It skips one that a killed process has left unfinished.
func Lockouts(dir, space string) (all []Lockout, err error) {
	text, err := os.ReadFile(lockoutsPath(dir, space))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for line := range bytes.Lines(text) {
		var l Lockout
		if json.Unmarshal(line, &l) == nil {
			all = append(all, l)
		}
	}
	return all, err
}

// LockoutsSince returns those of a kind that a backup of some time may lack.
func LockoutsSince(all []Lockout, kind string, backup time.Time) []Lockout {
	return slice.Filter(all, func(l Lockout) bool { return l.Kind == kind && !l.At.Before(backup) })
}
