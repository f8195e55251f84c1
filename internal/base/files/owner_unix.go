//go:build unix

package files

import (
	"errors"
	"io/fs"
	"os"
	"syscall"
)

// KeepOwner gives a new file the owner and group of the old one.
func KeepOwner(f *os.File, old fs.FileInfo) error {
	stat := old.Sys().(*syscall.Stat_t)
	if stat.Nlink > 1 {
		return errors.New("it has other hard links, which would keep the old text")
	}
	return f.Chown(int(stat.Uid), int(stat.Gid))
}
