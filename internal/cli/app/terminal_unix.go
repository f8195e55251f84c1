//go:build unix

package app

import (
	"os"

	"golang.org/x/sys/unix"
)

// windowSize returns the size that the terminal reports, or zero.
func windowSize(f *os.File) (columns, rows int) {
	size, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	if err != nil {
		return 0, 0
	}
	return int(size.Col), int(size.Row)
}
