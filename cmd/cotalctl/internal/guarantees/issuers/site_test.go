//go:build integration && unix

package issuers

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

// site is a working directory with its servers and processes.
type site struct {
	setup
	t     *testing.T
	shell *rig.PlaneShell
	sso   *local.Issuer

	nodes     []*node
	processes []rig.ShellJob
	exported  bool // the matrix is in a folder

	// These go into the next commands.
	dir     string
	through []*node
	timeout time.Duration
	more    string // further flags
}

// The timeouts of commands that wait in vain. The longer is for one that must get other answers first, also on a busy machine.
const (
	shortWait  = 2 * time.Second
	longerWait = 10 * time.Second
)

func newSite(t *testing.T) *site {
	return &site{t: t, shell: &rig.PlaneShell{LoginSite: rig.NewLoginSite(t)}, dir: ".cotal", timeout: natstest.Patience}
}

// outcome is the exit code and the output of a command.
type outcome struct {
	code int
	text string
}

func (o outcome) says(text string) bool { return strings.Contains(o.text, text) }

// launch starts cotalctl with a line of the shell. Many run at once, and each takes less CPU on one thread.
func (s *site) launch(line string) rig.ShellJob {
	return s.shell.Start(`env GOMAXPROCS=1 HOME="$PWD" XDG_CONFIG_HOME="$PWD/config" cotalctl ` + line)
}

// finish waits for a command.
func (s *site) finish(job rig.ShellJob) outcome {
	_ = job.Wait() // the exit code says it
	result := outcome{job.ProcessState.ExitCode(), job.Output()}
	_, line, _ := strings.Cut(job.String(), " cotalctl ")
	s.t.Logf("cotalctl %s: exit %d\n%s", line, result.code, result.text)
	if result.code < 0 || result.says("unknown flag") || result.says("panic:") {
		s.t.Errorf("cotalctl %s has not run", line)
	}
	return result
}

func (s *site) run(line string) outcome { return s.finish(s.launch(line)) }

// must fails the test unless a command has exited with 0.
func (s *site) must(result outcome) outcome {
	s.t.Helper()
	if result.code != 0 {
		s.t.Fatalf("got exit %d, want 0", result.code)
	}
	return result
}

func (s *site) mustRun(line string) outcome {
	s.t.Helper()
	return s.must(s.run(line))
}

// reach returns the flags by which a command reaches the servers. user is "" or "USER:PASSWORD@".
func (s *site) reach(user string) string {
	urls := slice.Map(s.through, func(n *node) string { return "nats://" + user + n.place.Address() })
	return " --server " + strings.Join(urls, ",") + " --timeout " + s.timeout.String() + s.more
}

const logsReady = `"msg":"ready"`

// startProcess runs a command until stopProcesses, and returns when its output matches all the patterns.
func (s *site) startProcess(line string, patterns ...string) {
	job := s.launch(line)
	s.processes = append(s.processes, job)
	s.t.Cleanup(func() {
		if s.t.Failed() {
			s.t.Logf("the log of cotalctl %s:\n%s", line, job.Output())
		}
	})
	for _, pattern := range patterns {
		s.shell.Await(pattern, job.Output)
	}
}

func (s *site) stopProcesses() {
	for _, job := range slices.Backward(s.processes) {
		natstest.OK(s.t, job.Process.Signal(syscall.SIGTERM))
		natstest.OK(s.t, job.Wait())
	}
	s.processes = nil
}

func (s *site) path(name string) string { return filepath.Join(s.shell.Work, name) }

func (s *site) read(name string) string { return s.shell.Read(name) + "\n" }

// write replaces a file in one step, because a process may watch it.
func (s *site) write(name, text string) {
	natstest.OK(s.t, os.MkdirAll(filepath.Dir(s.path(name)), 0o700))
	natstest.OK(s.t, files.Replace(s.path(name), []byte(text)))
}

// edit replaces the matches of a regular expression in a file, which must have one.
func (s *site) edit(name, pattern, replacement string) {
	s.t.Helper()
	before := s.read(name)
	after := regexp.MustCompile(pattern).ReplaceAllString(before, replacement)
	if after == before {
		s.t.Fatalf("%s has no match of %s", name, pattern)
	}
	s.write(name, after)
}
