package app

import (
	"math"
	"os"

	"golang.org/x/sys/unix"
)

func watchPipe(f *os.File) Pipe {
	conn, err := f.SyscallConn()
	if err != nil {
		return nil
	}
	return func() (unread int, gone bool) {
		unread, gone = math.MaxInt, true // if the pipe cannot be asked, nothing counts as taken
		_ = conn.Control(func(fd uintptr) {
			state := []unix.PollFd{{Fd: int32(fd)}}
			_, _ = unix.Poll(state, 0) // first, so that unread is final if the reader is gone
			if n, err := unix.IoctlGetInt(int(fd), unix.TIOCINQ); err == nil {
				unread, gone = n, state[0].Revents&unix.POLLERR != 0
			}
		})
		return unread, gone
	}
}
