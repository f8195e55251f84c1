//go:build !unix

package fileowner

import (
	"io/fs"
	"os"
)

// Keep does nothing on systems where a new file inherits its permissions from its folder.
func Keep(*os.File, fs.FileInfo) error { return nil }
