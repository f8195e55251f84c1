package files

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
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

// long returns a path in the form that lifts the limit on its length, as package os does for its own calls.
func long(path string) string {
	const limit, prefix = 248, `\\?\`
	whole, err := filepath.Abs(path)
	if err != nil || len(whole) < limit || strings.HasPrefix(whole, prefix) {
		return path
	}
	if share, remote := strings.CutPrefix(whole, `\\`); remote {
		return prefix + `UNC\` + share
	}
	return prefix + whole
}

// Stamp tells a file from its copies. It is "" for a missing file.
func Stamp(path string) string {
	f, err := os.Open(path)
	if err != nil {
		return ""
	}
	defer f.Close()
	var info windows.ByHandleFileInformation
	if windows.GetFileInformationByHandle(windows.Handle(f.Fd()), &info) != nil {
		return ""
	}
	return fmt.Sprint(info.FileIndexHigh, "-", info.FileIndexLow, "-", info.CreationTime.Nanoseconds())
}
