//go:build unix

package embedded

import (
	"io/fs"
	"os"
	"syscall"
)

// access calls access(2), which also considers groups, ACLs and read-only file systems.
func access(path string, how uint32) error { return syscall.Access(path, how) }

func owner(info fs.FileInfo) int {
	if stat, ok := info.Sys().(*syscall.Stat_t); ok {
		return int(stat.Uid)
	}
	return os.Geteuid()
}
