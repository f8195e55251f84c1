//go:build unix

package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

// holderAt is where a lock file names its holder.
const holderAt = 0

// SyncDir makes a rename durable where the system can sync directories.
func SyncDir(path string) error {
	f, err := os.Open(path)
	if err != nil {
		return fmt.Errorf("sync: %w", err)
	}
	defer f.Close()
	if err := f.Sync(); err != nil && !errors.Is(err, errors.ErrUnsupported) && !errors.Is(err, fs.ErrInvalid) {
		return fmt.Errorf("sync: %w", err)
	}
	return nil
}

// whenClosed need not wait: an open file can be renamed and removed.
func whenClosed(do func() error) error { return do() }

// Stamp tells a file from its copies, as long as nothing changes it: no program can set the time of the last change of its inode. It is ""
// for a missing file.
func Stamp(path string) string {
	var info unix.Stat_t
	if unix.Stat(path, &info) != nil {
		return ""
	}
	return fmt.Sprint(info.Ino, "-", info.Ctim.Nano())
}
