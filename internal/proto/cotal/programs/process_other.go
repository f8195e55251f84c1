//go:build !unix

package programs

import "os/exec"

// bind cannot make the process die with the manager on this platform. The successor's takeover revokes its credential.
func bind(*exec.Cmd) {}
