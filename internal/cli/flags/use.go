package flags

import (
	"bytes"
	"context"
	"io"
	"os"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/tool/state"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// Need is what a command asks of its workspace. See [workspace.Config].
type Need struct {
	Access state.Access
	Plan   bool
	Watch  bool
	Alone  bool
	Target *workspace.Target
	Paths  []*string // the arguments and flags that name files, besides --dir
}

// Each returns the elements of a list, and more, for [Need.Paths].
func Each(list []string, more ...*string) []*string {
	for i := range list {
		more = append(more, &list[i])
	}
	return more
}

// Reading is the need of a command that only reads files. If they include a policy it runs without the state's key, as in a pull request.
func Reading(contract *string, paths ...*string) Need {
	policy := *contract != "" || slices.ContainsFunc(paths, func(path *string) bool { return policyfiles.IsMain(*path) })
	return Need{Access: state.Plans, Paths: append(paths, contract), Alone: *contract == NoContract || policy && Keyless()}
}

// Keyless reports whether this run has no key for a shared state.
func Keyless() bool { return os.Getenv(state.IdentityVariable) == "" }

// Use calls run with a.Work set, perhaps more than once. Meanwhile f.Dir and need.Paths say where the files are on this machine.
func (f *DirFlag) Use(a *app.App, need Need, run func(*app.App) error) error {
	config := workspace.Config{Dir: f.Dir, Named: a.Given["dir"], Usual: ".cotal",
		Target: need.Target, Access: need.Access, Plan: need.Plan, Watch: need.Watch,
		Alone: need.Alone, Notes: a.Stderr, Paths: slice.Map(need.Paths, func(path *string) string { return *path })}
	ctx, stdout := a.Ctx, a.Stdout
	var held bytes.Buffer // JSON and a revocation's result wait for the last attempt, so that there is one
	err := workspace.Use(ctx, config, func(ctx context.Context, w *workspace.Workspace) error {
		a.Ctx, a.Work, f.Dir = ctx, w, w.Dir
		if w.State == nil {
			return run(a)
		}
		for i, path := range config.Paths {
			*need.Paths[i] = w.Path(path)
		}
		if !w.State.Pointer.HoldsDir() {
			delete(a.Given, "dir") // it has chosen the state, not a space directory
		}
		if a.Values["output"] == "json" || need.Access == state.Revokes {
			held.Reset()
			a.Stdout = &held
		}
		if w.State.Repeats() {
			a.Files.Rewind()
		}
		return run(a)
	})
	if a.Work == nil || a.Work.State == nil {
		return err
	}
	a.Ctx, a.Stdout = ctx, stdout
	inForce := need.Access == state.Revokes && !a.Given["offline"] // whether or not it is recorded
	if held.Len() > 0 && (inForce || !a.Work.State.Unsaved()) {
		_, _ = io.Copy(stdout, &held) // the output remembers an error
	}
	return err
}
