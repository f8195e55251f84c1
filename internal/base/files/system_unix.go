//go:build unix

package files

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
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
