package files

import (
	"errors"
	"time"

	"golang.org/x/sys/windows"
)

// holderAt is where a lock file names its holder. The lock covers the first byte, which no other handle may then read or write.
const holderAt = 1

// SyncDir does nothing. Windows cannot sync a folder, and NTFS keeps a journal of renames.
func SyncDir(string) error { return nil }

// whenClosed repeats a rename or a removal while another process, such as a virus scanner, has the file open.
func whenClosed(do func() error) error {
	const tries, pause = 100, 20 * time.Millisecond
	for range tries {
		err := do()
		if !errors.Is(err, windows.ERROR_SHARING_VIOLATION) && !errors.Is(err, windows.ERROR_ACCESS_DENIED) {
			return err
		}
		time.Sleep(pause)
	}
	return do()
}
