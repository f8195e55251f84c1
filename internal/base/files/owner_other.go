//go:build !unix

package files

import (
	"io/fs"
	"os"
)

// KeepOwner does nothing on systems where a new file inherits its permissions from its folder.
func KeepOwner(*os.File, fs.FileInfo) error { return nil }
