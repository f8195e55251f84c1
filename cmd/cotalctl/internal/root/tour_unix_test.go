//go:build integration && unix

package root_test

import (
	"errors"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// tour runs examples/tour.sh with a program that runs the shell line before, and then cotalctl. Its paths have a space, and its environment
// has settings that would break a step. The tour must leave no file and no process behind.
func tour(t *testing.T, before string) (output string, code int) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "a b")
	program, temp := filepath.Join(dir, "cotalctl"), filepath.Join(dir, "temp")
	natstest.OK(t, os.MkdirAll(temp, 0o700))
	// A child writes the program. If this process did, a child of a parallel test could inherit the open file, and exec would fail.
	natstest.OK(t, exec.Command("sh", "-c", `printf '#!/bin/sh\n%s\nexec cotalctl "$@"\n' "$1" >"$0" && chmod +x "$0"`, program, before).Run())
	cmd := exec.Command("bash", "../../../../examples/tour.sh", program)
	cmd.Env = append(os.Environ(), "TMPDIR="+temp, "COTALCTL_PARAMS="+filepath.Join(dir, "missing.yaml"))
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // a group of its own, as in a terminal
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL); !errors.Is(err, syscall.ESRCH) {
		t.Errorf("the tour left a process behind:\n%s", out)
	}
	if left := natstest.Must(os.ReadDir(temp))(t); len(left) > 0 {
		t.Errorf("the tour left %v behind", left)
	}
	return string(out), cmd.ProcessState.ExitCode()
}

// TestTourIsTheReadme checks that the tour runs the README's first commands, and prints what the README shows.
func TestTourIsTheReadme(t *testing.T) {
	t.Parallel()
	out, code := tour(t, "")
	out = regexp.MustCompile(`nats://127\.0\.0\.1:\d+`).ReplaceAllString(strings.Replace(out, " --listen 127.0.0.1:-1", "", 1), readmeURL)
	steps := prompted.Split(out, -1)[1:]
	if code != 0 || len(steps) != 6 {
		t.Fatalf("got exit code %d after %d commands, want 0 after 6:\n%s", code, len(steps), out)
	}
	_, shown, _ := readme(t)
	for i, step := range steps {
		text, output, _ := strings.Cut(step, "\n")
		if text != shown[i].text || !outputPattern(shown[i].output).MatchString(output) {
			t.Errorf("the tour printed\n%s\nthe README shows\n%s\n%s", step, shown[i].text, shown[i].output)
		}
	}
}

func TestTourStopsAndCleansUp(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, before, says string
		code               int
	}{
		{"a step fails", `[ "$1" != doctor ] || exit 3`, "tour: cotalctl doctor failed with exit code 3", 3},
		{"the broker fails", `[ "$1" != broker ] || { echo no disk >&2; exit 1; }`, "no disk\ntour: the broker did not start", 1},
		{"Ctrl-C", `[ "$1" != doctor ] || kill -INT 0`, "$ cotalctl doctor", 130},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if tt.code == 130 && signal.Ignored(os.Interrupt) { // in a background job, where bash cannot trap it either
				tt.before, tt.code = strings.Replace(tt.before, "INT", "TERM", 1), 143
			}
			if out, code := tour(t, tt.before); code != tt.code || !strings.Contains(out, tt.says) || strings.Contains(out, "$ cotalctl mint") {
				t.Errorf("got exit code %d, want %d, %q and no later step:\n%s", code, tt.code, tt.says, out)
			}
		})
	}
}
