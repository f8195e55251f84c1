// Package workspace answers two questions for every command: which keys and records it works on, and which servers it reaches. [Use] opens
// a directory or a shared state, and [Workspace.Servers] in servers.go chooses the connection.
package workspace

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

// Config says what a command works on, and how.
type Config struct {
	Dir    string   // a space directory, or the file of a shared state; absolute
	Named  bool     // the user has given Dir
	Usual  string   // the name of Dir unless the user gives another
	Target *Target  // nil if the command works only on a space directory
	Paths  []string // the command's other files, which may lie in the state

	Access state.Access
	Plan   bool // nothing may change, whatever Access says
	Watch  bool // it runs until it is stopped
	Alone  bool // it needs no state, unless the user names that or a file in it
	Notes  io.Writer
}

// Workspace is what one attempt of a command works on.
type Workspace struct {
	Dir string // the space directory, which need not exist
	Target
	State *state.Session // nil for a plain directory

	RemembersFirst bool // the first connection is remembered without --remember, as on a shared state

	named    bool
	usual    string
	access   state.Access
	remember func() error // set by Servers, and called if the command succeeds
	asked    bool         // the user has asked for that
	notes    io.Writer
}

// Local returns the workspace of a command that runs for long or needs a broker's stores, and so cannot work on a shared state.
func Local(dir string) *Workspace { return &Workspace{Dir: dir} }

// Use calls run with the workspace, and saves what it has changed. On a shared state it calls run again if another run was faster.
func Use(ctx context.Context, c Config, run func(context.Context, *Workspace) error) error {
	w := Workspace{Dir: c.Dir, named: c.Named, usual: c.Usual, notes: c.Notes, access: c.access()}
	if c.Target != nil {
		w.Target = *c.Target
	}
	p, err := state.ReadPointer(c.Dir)
	switch {
	case err != nil:
		return err
	case p == nil:
		if err := c.checkMeantNew(w.Target); err != nil {
			return err
		}
		return w.run(ctx, run)
	case c.standsAlone(p, w.Target):
		w.Dir = filepath.Join(filepath.Dir(p.Path), c.Usual+"-not-used")
		return w.run(ctx, run)
	case c.Watch:
		return exit.Refused(fmt.Errorf("%s stands for a shared state, which --watch would not see change", show.Path(p.Path)), "run it from a timer instead")
	case !p.HoldsDir() && c.Target == nil && c.Access >= state.Edits:
		return exit.Usage(fmt.Errorf("the state of %s is no space directory, which this command needs", show.Path(p.Path)),
			"apply manages such a state: change users: in the policy, and run cotalctl apply; to replace a credential, add --renew NAME")
	}
	return p.Use(ctx, w.access, c.Notes, func(ctx context.Context, s *state.Session) error {
		attempt := w
		attempt.Dir, attempt.State = s.Path(state.Dir), s
		if c.Target != nil {
			if err := attempt.takeTarget(); err != nil {
				return err
			}
		}
		return attempt.run(ctx, run)
	})
}

func (w *Workspace) run(ctx context.Context, run func(context.Context, *Workspace) error) error {
	err := run(ctx, w)
	switch {
	case w.remember == nil || w.access == state.Plans:
	case err == nil:
		return w.remember()
	case w.asked:
		fmt.Fprintln(w.notes, "cotalctl: note: the connection is not remembered, because the command did not succeed; give --remember again")
	}
	return err
}

// access returns what this command line does. Standard input can be read only once, so such a run cannot be repeated.
func (c Config) access() state.Access {
	switch {
	case c.Plan:
		return state.Plans
	case c.Access == state.Edits && slices.Contains(c.Paths, source.StdinPath):
		return state.Owns
	}
	return c.Access
}

// checkMeantNew refuses to make a new operator where a shared state was probably meant: in the wrong folder, or with a mistyped --dir.
func (c Config) checkMeantNew(t Target) error {
	if _, err := os.Stat(c.Dir); err == nil || c.Access < state.Edits || !t.isDir() {
		return nil
	}
	folders := []string{Absolute(".")}
	for _, path := range c.Paths {
		if policyfiles.IsMain(path) {
			folders = append(folders, filepath.Dir(Absolute(path)))
		}
	}
	if c.Named && os.Getenv(state.IdentityVariable) == "" {
		return nil
	}
	var near []string
	if p := state.Near(c.Usual, folders...); p != nil {
		near = []string{p.Path}
	} else {
		near = pointersNear(folders)
	}
	if len(near) == 0 {
		return nil
	}
	return exit.Refused(fmt.Errorf("%s does not exist, but %s stands for a shared state", show.Path(c.Dir), show.Path(near[0])),
		"use that with --dir "+strings.Join(slice.Map(near, show.Arg), ", or use --dir ")+"; for a new plain directory, name it with --dir and unset "+
			state.IdentityVariable)
}

// standsAlone reports whether a command line leaves the state closed: it is about another target, or needs none.
func (c Config) standsAlone(p *state.Pointer, t Target) bool {
	switch {
	case c.Named:
		return false
	case t.NscStore != "", t.Nsc != "" && p.Nsc == "":
		return true
	case t.Conf != "":
		return p.Conf == "" || Absolute(t.Conf) != p.ConfPath()
	}
	return c.Alone && !slices.ContainsFunc(c.Paths, func(path string) bool { return inState(p, path) })
}

// inState reports whether a path is the state's file or below it. A bare word is a name, such as that of a space, even if the file has the same.
func inState(p *state.Pointer, path string) bool {
	return strings.ContainsAny(path, `./\`) && files.Inside(p.Path, Absolute(path))
}

// Path returns where a file is that the user has named. A path below the state's file, as messages print it, leads into the state.
func (w *Workspace) Path(path string) string {
	if w.State == nil || !inState(w.State.Pointer, path) {
		return path
	}
	rel, _ := filepath.Rel(w.State.Pointer.Path, Absolute(path)) // both are absolute
	if top, _, _ := strings.Cut(filepath.ToSlash(rel), "/"); top != state.Out && w.State.Pointer.HoldsDir() {
		return w.State.Path(state.Dir, rel)
	}
	return w.State.Path(rel)
}

// Absolute expands a leading ~/ and makes a path absolute. It leaves "" as it is.
func Absolute(path string) string {
	if rest, ok := strings.CutPrefix(path, "~/"); ok {
		if me, err := user.Current(); err == nil {
			return filepath.Join(me.HomeDir, rest)
		}
	}
	if absolute, err := filepath.Abs(path); err == nil && path != "" {
		return absolute
	}
	return path
}
