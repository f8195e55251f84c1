//go:build unix && !linux

package programs

import (
	"os/exec"
	"syscall"
)

// bind cannot make the process die with the manager on this platform. The next manager's takeover revokes the process's credential.
func bind(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }
