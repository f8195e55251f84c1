package app

import (
	"os"

	"golang.org/x/sys/unix"
)

// pipeRoom returns the size of a pipe's buffer, less what is unread.
func pipeRoom(f *os.File) (room int) {
	if conn, err := f.SyscallConn(); err == nil {
		_ = conn.Control(func(fd uintptr) { // a closed file has no room
			size, sizeErr := unix.FcntlInt(fd, unix.F_GETPIPE_SZ, 0)
			if unread, err := unix.IoctlGetInt(int(fd), unix.TIOCINQ); err == nil && sizeErr == nil {
				room = size - unread
			}
		})
	}
	return room
}
