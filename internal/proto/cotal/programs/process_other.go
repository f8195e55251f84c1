//go:build !unix

package programs

import "os/exec"

// bind cannot make the process die with the manager on this platform. The next manager's takeover revokes the process's credential.
func bind(*exec.Cmd) {}
