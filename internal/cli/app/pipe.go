package app

import (
	"io"
	"os"
)

// NeverWaits reports whether w is a file or the null device, which take every write without a reader.
func NeverWaits(w io.Writer) bool {
	info := infoOf(w)
	null, _ := os.Stat(os.DevNull) // nil equals no file
	return info != nil && (info.Mode().IsRegular() || os.SameFile(info, null))
}

// Pipe says how many bytes in a pipe its reader has not taken, and whether the reader is gone.
type Pipe func() (unread int, gone bool)

// PipeOf returns the Pipe that w writes to. It returns nil if w is no pipe, or if the platform does not tell what is unread.
func PipeOf(w io.Writer) Pipe {
	if info := infoOf(w); info == nil || info.Mode()&os.ModeNamedPipe == 0 {
		return nil
	}
	return watchPipe(FileOf(w))
}

func infoOf(w io.Writer) os.FileInfo {
	f := FileOf(w)
	if f == nil {
		return nil
	}
	info, _ := f.Stat()
	return info
}
