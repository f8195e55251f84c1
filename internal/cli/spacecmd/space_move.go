package spacecmd

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/move"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

type SpaceMoveCmd struct {
	Name     string         `arg:"" help:"Name of the space."`
	To       string         `type:"path" help:"The target: the space directory of the new broker." placeholder:"DIR"`
	ToServer string         `help:"Server URLs of the target. Default: the one that runs on that directory, else those that are remembered." placeholder:"URL[,URL…]"`
	URL      string         `help:"What clients connect to: a DNS name that you switch, else the target's own URL. The move continues once it points to the target." placeholder:"URL[,URL…]"`
	Switch   string         `help:"Shell command that points --url at the target. Default: you are asked to do it." placeholder:"COMMAND"`
	Via      string         `type:"path" help:"Folder for the encrypted copy. Default: in the space directory." placeholder:"FOLDER"`
	Replicas int            `help:"Replicas of every stream at the target, 1 to 5. Default: as they are." placeholder:"N"`
	Wait     flags.WaitFlag `default:"10m" help:"Longest wait for --url, and for a plane. Default: ${default}." placeholder:"DURATION"`
	Undo     bool           `xor:"verb" help:"Open the source again. Refused once --url has pointed to the target."`
	Drop     bool           `xor:"verb" help:"Delete the old streams and keys of a space that has moved."`

	NoPlacement bool `help:"Drop the placement of every stream and bucket, for servers with another cluster name or other tags."`
	flags.DirFlag
	Timeout               flags.WaitFlag `group:"Connection:" default:"10s" help:"Longest wait for a server. Default: ${default}." placeholder:"DURATION"`
	flags.ConnectionFlags `set:"server_help=Server URLs of the source. Default: the one that runs on the directory, else those that are remembered."`
	flags.FitFlags
	flags.PlanFlags
}

func (SpaceMoveCmd) Help() string {
	return "The source is the broker of --dir. Connected clients retry until the target lets them in. After a failure, run the same " +
		"command again, or add --undo. See cotalctl explain backup#move-a-space.\n\n" +
		app.Examples("cotalctl space move main --to ../b/.cotal --url nats://main.example.com --plan")
}

func (c *SpaceMoveCmd) Run(a *app.App) error { return c.RunIn(a, a.Env()) }

// RunIn is Run in a given environment, in which a test can stop it after any write.
func (c *SpaceMoveCmd) RunIn(a *app.App, env *space.Env) error {
	req, err := c.request(a)
	if err != nil {
		return err
	}
	env.Applied = nil // the move prints its own steps
	m, err := move.Open(env, req)
	if err != nil {
		return err
	}
	defer m.Close()
	plan := m.Plan
	if c.Undo {
		plan = m.Undo
	} else if c.Drop {
		plan = m.Drop
	}
	change, err := plan()
	if err != nil || c.Undo || c.Drop {
		return c.CarryOut(a, change, err)
	}
	if c.Plan || c.JSON() {
		return c.CarryOut(a, change, nil)
	}
	if err := change.Apply(); err != nil {
		return err
	}
	where := "and is active on " + strings.Join(change.Reached(), ", ")
	if change.Plan.Pending() == 0 {
		where = "by an earlier run; this one has asked no server"
	}
	app.PrintLines(a.Stdout, fmt.Sprintf("space %s has moved to %s, %s", c.Name, show.Path(c.To), where),
		fmt.Sprintf("its old streams and keys are kept until you run: cotalctl space move %s --drop --dir %s", c.Name, show.Arg(c.Dir)))
	return nil
}

// holdsSpaceDir reports whether path contains a .cotal directory and is not a space directory itself.
func holdsSpaceDir(path string) bool {
	inner, _ := record.OpenIfMade(filepath.Join(path, ".cotal"))
	outer, _ := record.OpenIfMade(path)
	return inner != nil && outer == nil
}

func (c *SpaceMoveCmd) request(a *app.App) (r move.Request, err error) {
	const hint = "cotalctl space move --help"
	switch {
	case c.Drop && c.To != "":
		return r, exit.Usage(errors.New("--drop cannot be used with --to"), "the old copy is in --dir")
	case !c.Drop && !c.Undo && c.To == "":
		return r, exit.Usage(errors.New("--to is missing"), hint)
	case c.To != "" && holdsSpaceDir(c.To):
		return r, exit.Usage(fmt.Errorf("--to must be a space directory, but %s is the folder above one", show.Path(c.To)), "--to "+show.Arg(filepath.Join(c.To, ".cotal")))
	case a.Given["replicas"] && (c.Replicas < 1 || c.Replicas > 5):
		return r, exit.Usage(fmt.Errorf("--replicas must be 1 to 5, not %d", c.Replicas), "")
	case c.URL != "":
		_, err = move.Hosts(c.URL)
	case !c.Drop && !c.Undo:
		return r, exit.Usage(errors.New("--url is missing"), "it is what clients connect to; if they have no name for the space, give the target's URL")
	}
	if err := errors.Join(err, flags.CheckLogins(c.ToServer), c.FitFlags.Check(a)); err != nil {
		return r, err
	}
	r = move.Request{URL: c.URL, Via: c.Via, Wait: c.Wait.Duration(),
		Served: func(dir string) bool { return a.Plane.Runs(a, dir, c.Name) }}
	if c.Switch != "" {
		r.Switch = func(ctx context.Context) error { return c.runSwitch(ctx, a) }
	}
	from, err := c.Reach(a, c.Dir, workspace.Remembered, c.Timeout)
	if err != nil {
		return r, err
	}
	ask := c.Ask(workspace.Remembered, c.Timeout)
	ask.URL, ask.Context = c.ToServer, ""
	if c.NamesServers() { // one set of flags serves both brokers
		ask.CA, ask.Cert, ask.Key = from.TLS.CA, from.TLS.Cert, from.TLS.Key
	}
	to, err := workspace.Local(c.To).Servers(a.Ctx, ask)
	r.From, r.To = space.On(from, c.Dir, c.Name), space.On(to, c.To, c.Name)
	r.Unplaced = c.NoPlacement
	r.From.PlanOnly, r.To.PlanOnly = c.Plan, c.Plan
	r.To.Fit, r.To.Replicas = new(c.FitFlags.Before(a, "space move", to)), c.Replicas
	return r, err
}

func (c *SpaceMoveCmd) runSwitch(ctx context.Context, a *app.App) error {
	ctx, cancel := context.WithTimeout(ctx, c.Wait.Duration())
	defer cancel()
	defer retry.Yield(ctx, "the command of --switch")()
	shell, flag := "sh", "-c"
	if runtime.GOOS == "windows" {
		shell, flag = "cmd", "/C"
	}
	cmd := exec.CommandContext(ctx, shell, flag, c.Switch)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = a.Stderr, a.Stderr, time.Second
	return cmd.Run()
}
