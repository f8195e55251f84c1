//go:build linux || darwin

package yamledit

import (
	"errors"
	"os"
	"syscall"
	"time"
)

// lock keeps two runs of Save from comparing and replacing a file at the same time. It goes on without a lock if the file system has none, or if
// another program holds it for five seconds.
func lock(dir string) (unlock func()) {
	f, err := os.Open(dir)
	if err != nil {
		return func() {}
	}
	for i := 0; i < 500 && errors.Is(syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB), syscall.EWOULDBLOCK); i++ {
		time.Sleep(10 * time.Millisecond)
	}
	return func() { _ = f.Close() }
}
