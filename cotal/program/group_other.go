//go:build !unix

package program

import "os/exec"

func ownGroup(*exec.Cmd) {}

// Kill kills a started [Config.Command]. This system has no process groups, so its children keep running.
func Kill(cmd *exec.Cmd) error { return cmd.Process.Kill() }

const hasGroups = false

func killAll(cmd *exec.Cmd) error { return Kill(cmd) }

func terminate(cmd *exec.Cmd) error { return Kill(cmd) }

func groupRuns(*exec.Cmd) bool { return false }
