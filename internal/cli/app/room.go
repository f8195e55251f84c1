package app

import (
	"io"
	"math"
	"os"
)

// Room returns a function that says how many bytes can be written to w now without waiting for a reader. It says 0 where that is not known.
func Room(w io.Writer) func() int {
	none, plenty := func() int { return 0 }, func() int { return math.MaxInt32 }
	f := FileOf(w)
	if f == nil {
		return none
	}
	info, err := f.Stat()
	null, _ := os.Stat(os.DevNull) // nil equals no file
	switch {
	case err != nil:
	case info.Mode().IsRegular() || os.SameFile(info, null):
		return plenty
	case info.Mode()&os.ModeNamedPipe != 0:
		return func() int { return pipeRoom(f) }
	}
	return none
}
