//go:build !unix

package files

import "io/fs"

// CheckPrivate does nothing where files carry no owner and mode bits.
func CheckPrivate(string, fs.FileInfo) error { return nil }
