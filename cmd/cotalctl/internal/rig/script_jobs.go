//go:build integration

package rig

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
)

// RunningJobs maps the absolute path of each script's job to a function that stops it or waits for it.
var RunningJobs sync.Map

// Job is a command of scripts for a cotalctl that runs in the background:
//
//	job start NAME ARG…     run it until the script ends, with its output in NAME.out and NAME.err
//	job exec NAME PROGRAM…  the same through another program, such as env: a job lacks the script's variables
//	job await FILE REGEXP   wait until the file has a match; $MATCH is its last group
//	job wait|stop NAME N    want the exit code N, for stop after SIGTERM
func Job(ts *testscript.TestScript, _ bool, args []string) {
	path := ts.MkAbs(args[1])
	switch args[0] {
	case "start":
		StartJob(ts, path, exec.Command("cotalctl", args[2:]...))
	case "exec":
		StartJob(ts, path, exec.Command(args[2], args[3:]...))
	case "await":
		pattern := regexp.MustCompile("(?m)" + args[2])
		for began := time.Now(); ; time.Sleep(10 * time.Millisecond) {
			if text, _ := os.ReadFile(path); pattern.Match(text) {
				ts.Setenv("MATCH", string(pattern.FindSubmatch(text)[pattern.NumSubexp()]))
				return
			} else if time.Since(began) > Patience {
				log, _ := os.ReadFile(strings.TrimSuffix(path, ".out") + ".err")
				ts.Fatalf("%s has no %s:\n%s\n%s", args[1], args[2], text, log)
			}
		}
	default:
		end, _ := RunningJobs.Load(path)
		if got := end.(func(bool) string)(args[0] == "stop"); got != "exit status "+args[2] {
			ts.Fatalf("%s: got %s, want the exit code %s", args[1], got, args[2])
		}
	}
}

// StartJob starts a process in the background of a script.
func StartJob(ts *testscript.TestScript, path string, cmd *exec.Cmd) {
	stdout, err := os.Create(path + ".out")
	ts.Check(err)
	defer stdout.Close()
	stderr, err := os.Create(path + ".err")
	ts.Check(err)
	defer stderr.Close()
	cmd.Dir, cmd.Stdout, cmd.Stderr = ts.MkAbs("."), stdout, stderr
	ts.Check(cmd.Start())
	wait := sync.OnceValue(func() string {
		defer time.AfterFunc(Patience, func() { _ = cmd.Process.Kill() }).Stop()
		_ = cmd.Wait() // ProcessState has the result
		return cmd.ProcessState.String()
	})
	end := func(stop bool) string {
		if stop {
			_ = cmd.Process.Signal(syscall.SIGTERM) // the process may have ended
		}
		return wait()
	}
	RunningJobs.Store(path, end)
	ts.Defer(func() { end(true) })
}
