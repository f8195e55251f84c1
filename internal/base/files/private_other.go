//go:build !unix

package files

import "io/fs"

// checkPrivate does nothing where files carry no owner and mode bits.
func checkPrivate(string, fs.FileInfo) error { return nil }
