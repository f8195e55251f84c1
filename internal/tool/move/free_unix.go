//go:build linux || darwin

package move

import "syscall"

func freeBytes(folder string) (free uint64, known bool) {
	var fs syscall.Statfs_t
	err := syscall.Statfs(folder, &fs)
	return fs.Bavail * uint64(fs.Bsize), err == nil
}
