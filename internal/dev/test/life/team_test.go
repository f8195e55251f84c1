//go:build integration && long && linux

package life_test

import (
	"fmt"
	"os"
	"strings"

	"github.com/cotalctl/cotalctl/internal/dev/test/must"
)

// team is a bare repository with the policy and the shared state, and its clones. The folder "work" is the clone in use.
type team struct {
	clone      string // the name of that clone
	remembered bool   // the state knows the servers
}

// References in the bare repository.
const (
	stateRef = "refs/heads/cotalctl-state"
	copyRef  = "refs/copy" // an earlier version of the state
)

// A job has a fresh clone. The others keep theirs, and pull only before they write the policy.
var clones = []string{"job", "ann", "ben"}

const gitConfig = `[user]
name = life
email = life@example.com
[init]
defaultBranch = main
[gc]
auto = 0
[maintenance]
auto = false
`

func (w *world) teamEnv() []string {
	return []string{"PATH=" + os.Getenv("PATH"), "GIT_CONFIG_NOSYSTEM=1", "COTALCTL_IDENTITY=" + w.path("team.key")}
}

// git runs git in a folder of the world. It panics if that fails.
func (w *world) git(folder string, args ...string) string {
	cmd := w.command("git", args...)
	cmd.Dir = w.path(folder)
	out, err := cmd.CombinedOutput()
	if err != nil {
		panic(fmt.Sprintf("%s: %v\n%s", cmd, err, out))
	}
	return strings.TrimSpace(string(out))
}

// publish commits and pushes a file, if it has changed.
func (w *world) publish(file string) {
	if w.git("work", "status", "--porcelain", file) != "" {
		w.note("commit and push %s", file)
		w.git("work", "add", file)
		w.git("work", "commit", "-m", "Change "+file)
		w.git("work", "push", "origin", "main")
	}
}

// nextClone puts the clone in use aside, and changes to the next one.
func (w *world) nextClone() {
	must.OK(os.MkdirAll(w.path("clones"), 0o700))
	must.OK(os.Rename(w.path("work"), w.path("clones", w.team.clone)))
	must.OK(os.RemoveAll(w.path("clones", clones[0])))
	w.team.clone = clones[len(w.steps)%len(clones)]
	w.note("change to the clone of %s", w.team.clone)
	if os.Rename(w.path("clones", w.team.clone), w.path("work")) != nil {
		w.git(".", "clone", "origin.git", "work")
	}
}

// newState makes an empty state in the empty folder "work". An earlier state is lost, and so are the clones that name it.
func (w *world) newState() error {
	must.OK(os.RemoveAll(w.path("clones")))
	w.git("origin.git", "update-ref", "-d", stateRef)
	w.git(".", "clone", "origin.git", "work")
	must.OK(os.RemoveAll(w.path("work", ".cotal")))
	if r := w.cotalctl("state", "init", "git:origin", "--recipient", "../team.pub"); r.code != 0 {
		return r.expect(no)
	}
	w.team.remembered = false
	w.publish(".cotal")
	return nil
}

// swapStates exchanges the state and its earlier version.
func (w *world) swapStates() {
	state := w.git("origin.git", "rev-parse", stateRef)
	w.git("origin.git", "update-ref", stateRef, copyRef)
	w.git("origin.git", "update-ref", copyRef, state)
}
