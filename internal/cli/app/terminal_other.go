//go:build !unix

package app

import "os"

// windowSize returns zero: the size is unknown on this platform.
func windowSize(*os.File) (columns, rows int) { return 0, 0 }
