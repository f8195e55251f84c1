//go:build unix && !linux

package programs

import (
	"os/exec"
	"syscall"
)

// bind cannot tie the process to the manager here. The successor's takeover ends its credential.
func bind(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} }
