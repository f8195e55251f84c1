//go:build unix

package keydir

import (
	"errors"
	"syscall"
)

// alive reports whether a process exists, even one that this user may not signal.
func alive(pid int) bool {
	return !errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
}
