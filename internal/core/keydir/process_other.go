//go:build !unix

package keydir

import "os"

// alive reports whether a process can be opened. An exited process counts as alive while a handle to it is open.
func alive(pid int) bool {
	p, err := os.FindProcess(pid)
	if err != nil {
		return false
	}
	_ = p.Release()
	return true
}
