//go:build linux || darwin

package edit

import (
	"errors"
	"os"
	"syscall"
	"time"
)

// keepOwner gives a new file the owner and group of the old one.
func keepOwner(f *os.File, old os.FileInfo) error {
	stat := old.Sys().(*syscall.Stat_t)
	if stat.Nlink > 1 {
		return errors.New("it has other hard links, which would keep the old text")
	}
	if f.Chown(int(stat.Uid), int(stat.Gid)) != nil {
		return errors.New("its owner or group cannot be kept")
	}
	return nil
}

// lock keeps two runs from comparing and renaming at the same time. It goes on without the lock if the file system has none, or if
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
