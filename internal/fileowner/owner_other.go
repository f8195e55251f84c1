//go:build !unix

package fileowner

import (
	"io/fs"
	"os"
)

// Keep does nothing where a new file takes its rights from its folder.
func Keep(*os.File, fs.FileInfo) error { return nil }
