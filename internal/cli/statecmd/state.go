// Package statecmd is cotalctl state.
package statecmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/tool/state"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

type StateCmd struct {
	Init initCmd `cmd:"" next:"broker config,apply" help:"Keep the keys and records encrypted in a git branch, S3 or a Secret, for a team and its jobs."`
	Keys keysCmd `cmd:"" next:"apply" help:"List or replace the public keys of those who can open the state."`
	Run  runCmd  `cmd:"" next:"apply" help:"Run a program in the unpacked state, and save what it changes."`
}

type stateFlag struct {
	Dir string `default:"./.cotal" help:"The state's file. Default: ./.cotal." type:"path" placeholder:"FILE"`
}

func (f stateFlag) use(a *app.App, access state.Access, run func(*state.Session) error) error {
	p, err := state.ReadPointer(f.Dir)
	if err != nil {
		return err
	} else if p == nil {
		return exit.Usage(fmt.Errorf("%s is not the file of a shared state", show.Path(f.Dir)), "make one with cotalctl state init, or name it with --dir")
	}
	outer := a.Ctx
	defer func() { a.Ctx = outer }()
	return p.Use(outer, access, a.Stderr, func(ctx context.Context, s *state.Session) error {
		a.Ctx = ctx
		return run(s)
	})
}

func readRecipients(a *app.App, args []string) ([]string, error) {
	return state.Recipients(a.Ctx, args, func(path string) ([]byte, error) { return a.Files.Read(path, source.MaxBytes) })
}

type keysCmd struct {
	Recipient []string `sep:"none" help:"An age or SSH public key, or a file of them; repeatable. Together they replace the present ones." placeholder:"KEY|FILE"`
	stateFlag
}

func (keysCmd) Help() string {
	return "Somebody who is removed has seen every key in the state. See cotalctl explain team#offboard-a-colleague.\n\n" +
		app.Examples("cotalctl state keys --recipient ci.pub --recipient ~/.ssh/id_ed25519.pub")
}

func (c *keysCmd) Run(a *app.App) error {
	if c.Recipient == nil {
		return c.use(a, state.Plans, func(s *state.Session) error {
			app.PrintLines(a.Stdout, s.Recipients()...)
			return nil
		})
	}
	keys, err := readRecipients(a, c.Recipient)
	if err != nil {
		return err
	}
	var rewritten bool
	if err := c.use(a, state.Edits, func(s *state.Session) (err error) {
		rewritten, err = s.SetRecipients(keys)
		return err
	}); err != nil {
		return err
	}
	if app.PrintLines(a.Stdout, keys...); rewritten {
		a.Next("commit and push %s now: other checkouts and jobs need it to open the state", show.Arg(c.Dir))
	}
	return nil
}

type runCmd struct {
	Command []string `arg:"" help:"The program and its arguments, after --."`
	stateFlag
}

func (runCmd) Help() string {
	return "The program starts in the unpacked state; nsc starts here, and uses the state's store. The exit code is the program's. Its changes " +
		"are saved when it ends, even if it fails, so push them in a second run. See cotalctl explain team#repair-a-damaged-state.\n\n" +
		app.Examples("cotalctl state run -- ls dir")
}

func (c *runCmd) Run(a *app.App) error {
	return c.use(a, state.Owns, func(s *state.Session) error {
		cmd := exec.CommandContext(a.Ctx, c.Command[0], c.Command[1:]...)
		if filepath.Base(cmd.Path) != cmd.Path { // the program starts elsewhere
			cmd.Path = workspace.Absolute(cmd.Path)
		}
		cmd.Dir, cmd.Stdin, cmd.Stdout, cmd.Stderr = s.Path(), a.Stdin, app.Unwrapped(a.Stdout), app.Unwrapped(a.Stderr)
		cmd.Env, cmd.Cancel = append(cmd.Environ(), state.IdentityVariable+"="), func() error { return cmd.Process.Signal(syscall.SIGTERM) }
		if isNsc := strings.TrimSuffix(filepath.Base(cmd.Path), ".exe") == "nsc"; isNsc && s.Pointer.Nsc == "" {
			return exit.Usage(errors.New("this state has no nsc store, so nsc would change your own"), "run nsc without cotalctl")
		} else if isNsc {
			cmd.Dir = "" // the files that it reads and writes are the user's
		}
		if s.Pointer.Nsc != "" {
			config, _ := json.Marshal(map[string]string{"store_root": s.Path(state.NscStores), "operator": filepath.Dir(s.Pointer.Nsc),
				"account": filepath.Base(s.Pointer.Nsc)}) // strings always encode
			if err := errors.Join(os.Mkdir(s.Scratch(), files.DirMode), files.Replace(filepath.Join(s.Scratch(), "nsc.json"), config)); err != nil {
				return err
			}
			cmd.Env = append(cmd.Env, "NSC_HOME="+s.Scratch(), "NKEYS_PATH="+s.Path(state.NscKeys))
		}
		err := cmd.Run()
		if ended, ok := errors.AsType[*exec.ExitError](err); ok && ended.Exited() {
			return exit.With(ended.ExitCode())
		}
		return err
	})
}
