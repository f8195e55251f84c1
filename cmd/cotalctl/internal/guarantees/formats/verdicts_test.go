//go:build integration && unix

package formats

import (
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/root"
	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
)

// answer is what a command has said.
type answer struct {
	exit           int
	found          bool // it reports the access of a wide sample
	stdout, stderr string
}

func (a answer) String() string { return fmt.Sprintf("exit %d\n%s%s", a.exit, a.stderr, a.stdout) }

func (a answer) clean() bool { return a.exit == 0 && !a.found }

func (a answer) says(text string) bool { return strings.Contains(a.stderr+a.stdout, text) }

func run(stdin string, args ...string) answer {
	var stdout, stderr strings.Builder
	exit := root.Run(append(args, "--output", "json"), strings.NewReader(stdin), &stdout, &stderr)
	return answer{exit: exit, stdout: stdout.String(), stderr: stderr.String()}
}

// audited implements ask for the formats that have users.
type audited struct{}

func (audited) ask(stdin string, paths ...string) answer {
	a := run(stdin, append([]string{"audit"}, paths...)...)
	a.found = a.exit != 0 && a.says(`"code": "A001"`)
	return a
}

// control fails the test unless the paths are clean.
func (h *harness) control(what string, paths ...string) {
	h.t.Helper()
	if a := h.ask("", paths...); !a.clean() {
		h.t.Errorf("%s: the control must be clean: %s", what, a)
	}
}

// confirm fails the test if a real server takes a sample differently than the test does.
func (h *harness) confirm(what string, paths []string, width bool) {
	h.t.Helper()
	judge, ok := h.format.(served)
	if !ok {
		return
	}
	leaks, err := judge.leaks(paths)
	if err != nil || leaks != width {
		h.t.Errorf("%s: on a server, intern gets the payroll: %v (%v), want %v", what, leaks, err, width)
	}
}

func wantFound(t *guarantee.T, what string, a answer) {
	t.Helper()
	if !a.found {
		t.Violated("%s: the access is not reported: %s", what, a)
	}
}

// wantNotClean accepts a finding as well as a refusal.
func wantNotClean(t *guarantee.T, what string, a answer) {
	t.Helper()
	if a.exit == 2 {
		t.Fatalf("%s: wrong usage: %s", what, a)
	}
	if a.clean() {
		t.Violated("%s: called clean: %s", what, a)
	}
}

// wantUnread demands exit code 1, and the name of the file that was not read.
func wantUnread(t *guarantee.T, what string, a answer, file string) {
	t.Helper()
	if a.exit != 1 || !a.says(file) {
		t.Violated("%s: not reported as unread: %s", what, a)
	}
}

// wantListed is for a file of a folder that was not read. Unless it is known to be ours, the answer only has to name it.
func wantListed(t *guarantee.T, a answer, file string, known bool) {
	t.Helper()
	if known {
		wantUnread(t, "folder", a, file)
	} else if !a.says(file) {
		t.Violated("folder: the skipped file is not named: %s", a)
	}
}
