package programs

import (
	"os/exec"
	"syscall"
)

// bind has the kernel kill the process when the manager dies.
func bind(cmd *exec.Cmd) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pdeathsig: syscall.SIGKILL}
}
