//go:build !linux

package app

import "os"

// pipeRoom returns zero: the room in a pipe is unknown on this platform.
func pipeRoom(*os.File) int { return 0 }
