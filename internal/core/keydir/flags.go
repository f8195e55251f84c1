package keydir

import (
	"os"
	"path/filepath"
)

// Flag is an empty file in the folder of a space, which tells later commands what a run has seen of the servers. A flag concerns one copy of
// the directory. Its name ends in .lock so that no release puts it into a backup or a shared state.
type Flag string

// The flags.
const (
	NotPushedFlag  Flag = "not-pushed.lock" // an account was written, and the servers have not confirmed it
	SupersededFlag Flag = "superseded.lock" // the servers had a revision that another copy of the directory made
)

func (f Flag) path(d *Dir, space string) string {
	return d.join(filepath.Join("spaces", space, string(f)))
}

// IsSet reports whether a space has the flag.
func (f Flag) IsSet(d *Dir, space string) bool {
	_, err := os.Lstat(f.path(d, space))
	return err == nil
}

// Set sets or clears the flag. It needs no lock, and ignores errors: a flag only causes warnings, so it must not stop a revocation.
func (f Flag) Set(d *Dir, space string, set bool) {
	if set {
		_ = os.WriteFile(f.path(d, space), nil, 0o600)
	} else {
		_ = os.Remove(f.path(d, space))
	}
}
