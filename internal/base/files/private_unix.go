//go:build unix

package files

import (
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
)

// create makes a new file.
func create(path string, mode fs.FileMode) (*os.File, error) {
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
}

// MkdirAll makes a folder and its missing parents, for this user alone.
func MkdirAll(path string) error { return os.MkdirAll(path, DirMode) }

// CheckPrivate refuses a file or directory that another user owns, or that group or world may access.
func CheckPrivate(path string, info fs.FileInfo) error {
	stat, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return fmt.Errorf("%s must belong to user %d, but its owner is unknown", path, os.Geteuid())
	}
	if int(stat.Uid) != os.Geteuid() {
		return exit.WithHint(fmt.Errorf("%s belongs to user %d, but this command runs as user %d", path, stat.Uid, os.Geteuid()),
			"run as the owner, or choose another --dir")
	}
	if perm := info.Mode().Perm(); perm&0o077 != 0 {
		want := fs.FileMode(FileMode)
		if info.IsDir() {
			want = DirMode
		}
		return exit.WithHint(fmt.Errorf("%s must have mode %04o, not %04o: other users could read the keys", path, want, perm),
			fmt.Sprintf("chmod %o %s", want, show.Word(path)))
	}
	return nil
}
