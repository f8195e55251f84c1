//go:build !unix

package embedded

import (
	"io/fs"
	"os"
)

// access leaves the check to the server, because file modes mean nothing on this system.
func access(string, uint32) error { return nil }

func owner(fs.FileInfo) int { return os.Geteuid() }
