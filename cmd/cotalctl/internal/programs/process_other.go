//go:build !unix

package programs

import "os/exec"

// bind cannot tie the process to the manager here. The successor's takeover ends its credential.
func bind(*exec.Cmd) {}
