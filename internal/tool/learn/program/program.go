// Package program runs and stops the program that cotalctl learn watches. The program stays in the caller's process group, so it keeps
// the terminal, Ctrl-C and job control.
package program

import (
	"bytes"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"
)

// Program is a started process.
type Program struct {
	Done    <-chan struct{} // closed when the program has ended
	cmd     *exec.Cmd
	allDone chan struct{} // closed when the program's descendants have ended too
}

// Start starts cmd. If its standard input is a terminal, the terminal's settings are restored when cmd ends.
func Start(cmd *exec.Cmd) (*Program, error) {
	settings := stty(cmd, "-g")
	cmd.WaitDelay = time.Second // a child may keep its pipes open
	allDone := make(chan struct{})
	r, w, err := os.Pipe() // descendants inherit w, so r ends with the last of them
	if err != nil {
		return nil, err
	}
	defer w.Close()
	if canPassFile() {
		cmd.ExtraFiles = []*os.File{w}
	}
	go func() {
		defer close(allDone)
		defer r.Close()
		_, _ = io.Copy(io.Discard, r)
	}()
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		_ = cmd.Wait() // Failure reads the state
		if settings != "" && stty(cmd, "-g") != settings {
			stty(cmd, settings)
		}
	}()
	return &Program{Done: done, cmd: cmd, allDone: allDone}, nil
}

// LeftChild reports whether a descendant is still running after d. It cannot see descendants that did not inherit the pipe from Start.
func (p *Program) LeftChild(d time.Duration) bool {
	select {
	case <-p.allDone:
		return false
	case <-time.After(d):
		return true
	}
}

// stty runs that command on the standard input of cmd. It returns "" if there is no terminal or no stty.
func stty(cmd *exec.Cmd, arg string) string {
	f, _ := cmd.Stdin.(*os.File)
	if info, err := f.Stat(); err != nil || info.Mode()&os.ModeCharDevice == 0 {
		return ""
	}
	c := exec.Command("stty", arg)
	c.Stdin = f
	out, _ := c.Output()
	return strings.TrimSpace(string(out))
}

// Failure says how the program failed, such as "exit status 2". It is "" after success or Ctrl-C. Call it after Done.
func (p *Program) Failure() string {
	state := p.cmd.ProcessState
	if state == nil {
		return "unknown exit status"
	}
	if status, ok := state.Sys().(syscall.WaitStatus); state.Success() || ok && status.Signaled() && status.Signal() == syscall.SIGINT {
		return ""
	}
	return state.String()
}

// Stop waits up to delay for the program to end, then sends SIGTERM to it and its descendants. After grace, or a signal on hurry, it kills
// them and returns true.
func (p *Program) Stop(delay, grace time.Duration, hurry <-chan os.Signal) (killed bool) {
	family := p.family() // before the program ends and its children get another parent
	if delay > 0 {
		p.wait(delay, hurry)
	}
	for _, process := range family {
		if process.Signal(syscall.SIGTERM) != nil { // the process has ended, or this is Windows
			_ = process.Kill()
		}
	}
	if p.wait(grace, hurry) {
		return false
	}
	for _, process := range append(family, p.family()...) {
		_ = process.Kill()
	}
	<-p.Done
	return true
}

func (p *Program) wait(d time.Duration, hurry <-chan os.Signal) (ended bool) {
	select {
	case <-p.Done:
		return true
	case <-time.After(d):
	case <-hurry:
	}
	return false
}

// family returns the program and, where /proc lists them, its descendants: shells and "go run" do not pass SIGTERM on.
func (p *Program) family() []*os.Process {
	family := []*os.Process{p.cmd.Process}
	if self, _ := os.Readlink("/proc/self"); self != strconv.Itoa(os.Getpid()) { // /proc is missing, or belongs to another PID namespace
		return family
	}
	children := map[string][]int{}
	files, _ := filepath.Glob("/proc/[0-9]*/stat")
	for _, file := range files {
		stat, _ := os.ReadFile(file) // "PID (NAME) STATE PARENT ..."
		pid, err := strconv.Atoi(filepath.Base(filepath.Dir(file)))
		if fields := bytes.Fields(stat[bytes.LastIndexByte(stat, ')')+1:]); err == nil && len(fields) > 1 {
			children[string(fields[1])] = append(children[string(fields[1])], pid)
		}
	}
	if p.cmd.Process.Signal(syscall.Signal(0)) != nil { // the process has ended, and its id may have been reused
		return family
	}
	for i := 0; i < len(family); i++ {
		for _, pid := range children[strconv.Itoa(family[i].Pid)] {
			if child, err := os.FindProcess(pid); err == nil {
				family = append(family, child)
			}
		}
	}
	return family
}
