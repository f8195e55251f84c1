//go:build unix

package program

import (
	"os"
	"os/exec"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"
)

// ownGroup gives a program a session too, because children such as timeout make groups of their own.
func ownGroup(cmd *exec.Cmd) { cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true} }

// Kill kills the group of a started [Config.Command], also after the process itself has ended.
func Kill(cmd *exec.Cmd) error {
	if err := syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL); err != syscall.ESRCH {
		return err
	}
	return os.ErrProcessDone
}

const hasGroups = true

// signalAll signals each group of a program's session. Without /proc it knows only the first.
func signalAll(cmd *exec.Cmd, signal syscall.Signal) error {
	groups := map[int]bool{cmd.Process.Pid: true}
	processes, _ := os.ReadDir("/proc")
	for _, entry := range processes {
		pid, _ := strconv.Atoi(entry.Name()) // 0 stands for this process, which is in another session
		if session, _ := unix.Getsid(pid); session != cmd.Process.Pid {
			continue
		}
		if group, err := unix.Getpgid(pid); err == nil && group > 1 {
			groups[group] = true
		}
	}
	err := os.ErrProcessDone
	for group := range groups {
		if syscall.Kill(-group, signal) == nil {
			err = nil
		}
	}
	return err
}

func killAll(cmd *exec.Cmd) error   { return signalAll(cmd, syscall.SIGKILL) }
func terminate(cmd *exec.Cmd) error { return signalAll(cmd, syscall.SIGTERM) }
func groupRuns(cmd *exec.Cmd) bool  { return signalAll(cmd, 0) == nil }
