//go:build integration && long && linux

package life_test

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// spaceName is also the name of the policy.
const spaceName = "shop"

// world is one run: a scratch folder, its servers and clock, and the model of what the operator has done. Commands run in the folder
// "work", which has the space directory, the policy and creds/.
type world struct {
	t        *testing.T
	scenario *scenario
	programs programs
	root     string
	clock    *clock
	servers  []*server
	plane    *plane // nil for a policy
	team     *team  // nil for a plain directory

	policy      policy
	credentials []*credential
	directory   directory
	backup      *snapshot // the newest backup
	copied      *snapshot // the copy of the folder "work"
	keys        int       // the number of signing keys made so far
	behind      answer    // whether that copy has missed a change other than a revocation
	renewed     time.Time // about when the system credentials were last renewed

	systemReplaced bool // rotate system has run since the servers got their configurations

	steps      []step
	transcript []string
	faults     []finding
	repeated   int           // how often a command was repeated
	lived      time.Duration // the simulated time at the end
}

func newWorld(t *testing.T, s *scenario, p programs, servers int) *world {
	w := &world{t: t, scenario: s, programs: p, root: t.TempDir(), policy: newPolicy(), directory: newDirectory()}
	w.clock = newClock(w.path("clock"))
	for _, at := range natstest.Places(t, servers) {
		w.servers = append(w.servers, &server{Place: at})
	}
	w.renewed = w.clock.now()
	must.OK(os.Mkdir(w.path("home"), 0o700))
	must.OK(os.Mkdir(w.path("work"), 0o700))
	return w
}

func (w *world) close() {
	w.wipeServers()
	w.clock.close()
	must.OK(os.RemoveAll(w.root))
}

func (w *world) path(parts ...string) string { return filepath.Join(w.root, filepath.Join(parts...)) }

// note adds a comment to the transcript.
func (w *world) note(format string, args ...any) {
	w.transcript = append(w.transcript, "# "+fmt.Sprintf(format, args...))
}

// command prepares a child process that sees the simulated time and none of the user's settings.
func (w *world) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(program, args...)
	cmd.Dir = w.path("work")
	cmd.Env = []string{"HOME=" + w.path("home"), "TMPDIR=" + w.path("home"), "GOGC=400", "LIFE_CLOCK=" + w.clock.path}
	if w.team != nil {
		cmd.Env = append(cmd.Env, w.teamEnv()...)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// result is how a command ended.
type result struct {
	name           string
	code           int
	stdout, stderr string
}

const (
	exitFailed     = 1 // the command could not run
	exitIncomplete = 3 // it refused, or left something undone
)

func (w *world) cotalctl(args ...string) result {
	w.clock.tick()
	var stdout, stderr bytes.Buffer
	cmd := w.command(w.programs.cotalctl, args...)
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	must.OK(cmd.Start())
	hung := time.AfterFunc(2*time.Minute, func() { cmd.Process.Kill() })
	cmd.Wait()
	hung.Stop()

	r := result{args[0], cmd.ProcessState.ExitCode(), stdout.String(), stderr.String()}
	if slices.Contains([]string{"space", "rotate", "broker", "principal", "plane", "provision", "state"}, r.name) {
		r.name += " " + args[1]
	}
	line := strings.NewReplacer(w.urls(), "$SERVERS", "*", "'*'").Replace("cotalctl " + strings.Join(args, " "))
	if r.code != 0 {
		line += fmt.Sprintf("    # exit %d", r.code)
	}
	w.transcript = append(w.transcript, line)
	return r
}

// online runs a command against the servers. On a cluster it first waits until they are ready, because a jump of the clock may have
// started an election.
func (w *world) online(args ...string) result {
	if now := w.clock.now(); now.Sub(w.renewed) > systemLifetime/2 {
		w.renewed = now
	}
	if w.team == nil || !w.team.remembered {
		args = append(args, "--server", w.urls())
	}
	if len(w.servers) > 1 {
		if err := w.awaitServers(); err != nil {
			return result{name: "the wait for the servers", code: exitFailed, stderr: err.Error()}
		}
	}
	r := w.cotalctl(args...)
	if w.team != nil && r.code == 0 {
		w.team.remembered = true
	}
	return r
}

// noteRepeat counts a command that gets another try, and logs why.
func (w *world) noteRepeat(r result) {
	w.repeated++
	w.note("%s", strings.ReplaceAll(strings.TrimSpace(r.stderr), "\n", "\n# "))
	w.t.Logf("step %d repeats %s after: %s", len(w.steps), r.name, strings.TrimSpace(r.stderr))
}

// answer is what the model knows about a question.
type answer int

const (
	no answer = iota
	perhaps
	yes
)

func is(fact bool) answer {
	if fact {
		return yes
	}
	return no
}

// expect returns a fault unless the command has exited with exitIncomplete or with 0, as incomplete says.
func (r result) expect(incomplete answer) error {
	kind := r.name + " fails"
	switch {
	case r.code == 0 && incomplete != yes, r.code == exitIncomplete && incomplete != no:
		return nil
	case r.code == 0:
		kind = r.name + " reports a success that it cannot promise"
	}
	return fault{kind, fmt.Sprintf("%s exits with %d:\n%s%s", r.name, r.code, r.stdout, r.stderr)}
}

// mustWork runs a command against the servers, and returns a fault unless it succeeds.
func (w *world) mustWork(args ...string) error { return w.online(args...).expect(no) }
