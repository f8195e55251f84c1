package cotalcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/evictord"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/host"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
	"github.com/cotalctl/cotalctl/wire"
)

type planeEvictorCmd struct {
	Space string `help:"Space. Default: the directory's only one." placeholder:"NAME"`
	flags.DirFlag
	Creds       string         `help:"Credential of the profile evictor. Default: minted with the directory's key." placeholder:"FILE"`
	Observer    string         `name:"observer-creds" aliases:"observer" help:"Credential of the profile membership-observer. Default: the directory's." placeholder:"FILE"`
	Kicker      string         `name:"kicker-creds" aliases:"kicker" help:"Credential of the profile connection-evictor. Default: the directory's." placeholder:"FILE"`
	Account     []string       `help:"Public key of another account of the space; repeatable. Default: the directory's." placeholder:"KEY"`
	Caller      []string       `help:"Principal that may ask; repeatable. Default: local.auth and local.manager." placeholder:"OWNER.ACTOR"`
	Metrics     string         `aliases:"listen" help:"Serve /metrics, /healthz and /readyz on this address." placeholder:"HOST:PORT"`
	AuthTimeout flags.WaitFlag `help:"Longest authorization timeout of the servers. Default: 2s, with TLS 3s." placeholder:"DURATION"`
	Timeout     flags.WaitFlag `group:"Connection:" default:"5s" help:"Longest wait for a server's answer. Default: ${default}." placeholder:"DURATION"`
	flags.ConnectionFlags
}

func (c *planeEvictorCmd) Help() string {
	return "Start it before the plane. With --creds, --observer-creds and --kicker-creds it needs no space directory and no signing key. " +
		"It adopts renewed credential files, and logs each request as JSON on standard error. " +
		"On SIGTERM it answers the requests that have arrived, and exits. Several instances share the work.\n\n" +
		app.Examples("cotalctl plane evictor")
}

func (c *planeEvictorCmd) Validate() error {
	for _, account := range c.Account {
		if !nkeys.IsValidPublicAccountKey(account) {
			return errors.New("--account must be the public key of an account") // the value may be a seed
		}
	}
	if got := c.AuthTimeout.Duration(); got > time.Minute {
		return fmt.Errorf("--auth-timeout must be at most 1m, not %s", got)
	}
	return nil
}

func (c *planeEvictorCmd) Run(a *app.App) error { return serve.Run(a, c.Metrics, c.serve) }

func (c *planeEvictorCmd) serve(a *app.App, p *serve.Process) error {
	hangups := p.Hangups()
	servers, err := c.Reach(a, c.Dir, workspace.Awaited, c.Timeout)
	if err != nil {
		return err
	}
	config := evictord.Config{Dir: c.Dir, Space: c.Space, Creds: c.Creds, Observer: c.Observer, Kicker: c.Kicker, Accounts: c.Account,
		AuthTimeout: c.AuthTimeout.Duration(), Timeout: c.Timeout.Duration(), Options: servers.Options,
		Log: p.Log, LogDropped: p.Buffer.Dropped, Reload: hangups}
	for _, name := range c.Caller {
		caller, err := wire.ParsePrincipal(name)
		if err != nil {
			return exit.Usage(fmt.Errorf("--caller: %w", err), "write owner.actor, such as local.auth")
		}
		config.Callers = append(config.Callers, caller)
	}
	serve := func(ctx context.Context, name string) error {
		config.Space = name
		process, err := evictord.New(config)
		if err != nil && !errors.Is(err, connect.ErrExpired) {
			return err
		}
		urls, failed := workspace.OrBroker(ctx, servers.URLs, c.Dir)
		if failed != nil {
			return cmp.Or(err, failed)
		}
		if env := a.Env(); !config.FilesOnly() {
			env.Notes = slog.NewLogLogger(p.Log.Handler(), slog.LevelWarn).Writer()
			defer space.KeepSystem(env, space.Request{Dir: c.Dir, Server: urls, Options: servers.Options, Timeout: config.Timeout}, nil)()
		}
		if err != nil { // the expired credential may be renewed now
			if process, err = evictord.New(config); err != nil {
				return err
			}
		}
		if err := p.Probes.Serve(process.Endpoints()); err != nil {
			return err
		}
		return process.Run(ctx, urls, p.Probes.Attrs...)
	}
	if config.FilesOnly() {
		return serve(a.Ctx, c.Space)
	}
	return host.Watch{Dir: c.Dir, Space: c.Space, Log: config.Log, Linger: c.outlastPlane, Away: p.Probes.Away}.WhileHere(a.Ctx, serve)
}

// outlastPlane waits until the space's plane has stopped, because its last calls may need the evictor.
func (c *planeEvictorCmd) outlastPlane(ctx context.Context, space string) {
	ctx, cancel := context.WithTimeout(ctx, 15*time.Second)
	defer cancel()
	for plane := api.Operator(c.Dir, space); plane.Listening(ctx); {
		time.Sleep(serve.StartPoll)
	}
}
