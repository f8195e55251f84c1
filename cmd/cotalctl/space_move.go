package main

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"runtime"
	"time"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/plane/api"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/move"
	"github.com/cotalctl/cotalctl/internal/space"
)

type spaceMoveCmd struct {
	Name     string   `arg:"" help:"Name of the space."`
	To       string   `type:"path" help:"Space directory of the new broker." placeholder:"D"`
	ToServer string   `help:"Server URLs of the new broker. Default: the one that runs on that directory." placeholder:"URL[,URL…]"`
	URL      string   `help:"The name that clients connect to. The move goes on when it leads to the new broker." placeholder:"URL[,URL…]"`
	Switch   string   `help:"Shell command that leads the name to the new broker. Default: you are told when to do it." placeholder:"COMMAND"`
	Via      string   `type:"path" help:"Folder for the encrypted copy. Default: in the space directory." placeholder:"FOLDER"`
	Replicas int      `help:"Replicas of every stream at the new broker, 1 to 5. Default: as they are." placeholder:"N"`
	Wait     waitFlag `default:"10m" help:"Longest wait for the name, and for a plane. Default: ${default}." placeholder:"DURATION"`
	Undo     bool     `xor:"verb" help:"Open the old broker again. Refused once the name was seen to lead to the new one."`
	Drop     bool     `xor:"verb" help:"Delete the old streams and keys of a space that has moved."`
	dirFlag
	Server  string   `help:"Server URLs of the old broker. Default: the one that runs on the directory." placeholder:"URL[,URL…]"`
	Timeout waitFlag `default:"10s" help:"Longest wait for a server." placeholder:"DURATION"`
	tlsFlags
	fitFlags
	planFlags
}

func (spaceMoveCmd) Help() string {
	return "Clients keep their credentials, and retry until the new broker lets them in. After a failure, run the same command again, " +
		"or add --undo. See cotalctl explain move.\n\n" +
		examples("cotalctl space move main --to ../b/.cotal --url nats://main.example.com --plan")
}

func (c *spaceMoveCmd) Run(a *app) error { return c.run(a, a.env()) }

func (c *spaceMoveCmd) run(a *app, env *space.Env) error {
	req, err := c.request(a)
	if err != nil {
		return err
	}
	env.Applied = nil // the steps are the progress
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
	return c.carryOut(a, change, err)
}

func (c *spaceMoveCmd) request(a *app) (r move.Request, err error) {
	const hint = "cotalctl space move --help"
	switch {
	case c.Drop && c.To != "":
		return r, exit.Usage(errors.New("--drop and --to, got both, want one"), "the old copy is in --dir")
	case !c.Drop && c.To == "":
		return r, exit.Usage(errors.New("--to is missing"), hint)
	case a.given["replicas"] && (c.Replicas < 1 || c.Replicas > 5):
		return r, exit.Usage(fmt.Errorf("--replicas, got %d, want 1 to 5", c.Replicas), "")
	case c.URL != "":
		_, err = move.Hosts(c.URL)
	case !c.Drop && !c.Undo:
		return r, exit.Usage(errors.New("--url is missing"), "it is what clients connect to; if they have no name for the space, give the target's URL")
	}
	if err := errors.Join(err, checkLogins(c.ToServer), c.fitFlags.check(a)); err != nil {
		return r, err
	}
	r = move.Request{URL: c.URL, Via: c.Via, Wait: c.Wait.duration(),
		Served: func(dir string) bool { return api.Operator(dir, c.Name).Listening(a.ctx) }}
	if c.Switch != "" {
		r.Switch = func(ctx context.Context) error { return c.runSwitch(ctx, a) }
	}
	r.From, err = serverFlags{Server: c.Server, Timeout: c.Timeout, tlsFlags: c.tlsFlags}.request(c.Dir, c.Name)
	r.From.PlanOnly = c.Plan
	fit := c.fitFlags.before(a, "space move", c.Timeout)
	r.To = r.From
	r.To.Dir, r.To.Server, r.To.Fit, r.To.Replicas = c.To, c.ToServer, &fit, c.Replicas
	return r, err
}

func (c *spaceMoveCmd) runSwitch(ctx context.Context, a *app) error {
	ctx, cancel := context.WithTimeout(ctx, c.Wait.duration())
	defer cancel()
	shell, flag := "sh", "-c"
	if runtime.GOOS == "windows" {
		shell, flag = "cmd", "/C"
	}
	cmd := exec.CommandContext(ctx, shell, flag, c.Switch)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = a.stderr, a.stderr, time.Second
	return cmd.Run()
}
