package cotalcmd

import (
	"context"
	"errors"

	"github.com/cotalctl/cotalctl/broker/services"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/host"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/programs"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/servicesd"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

type ServicesCmd struct {
	Serve  servicesServeCmd  `cmd:"" next:"endpoint add,principal activate" help:"Run the trusted services. One process is active; any others are standbys."`
	Secret servicesSecretCmd `cmd:"" next:"services serve" help:"Write the secret with which the services on another machine log in to the plane."`
}

// dutyFlags configure the services, for services serve and up.
type dutyFlags struct {
	Programs string `help:"File of the programs that the manager may run. Default: none." placeholder:"FILE"`
}

func (f dutyFlags) services(a *app.App) (all []services.Service, err error) {
	var list []programs.Program
	if f.Programs != "" {
		list, err = programs.Load(a.Ctx, f.Programs)
	}
	return append(services.All(), programs.Manager(list)), err
}

type servicesServeCmd struct {
	PlaneFlags
	Plane                 string `help:"URL of the plane's exchange. Default: the socket in the space directory." placeholder:"URL"`
	PlaneCA               string `name:"plane-ca" help:"CA certificates that the plane is checked against. Default: the system's." placeholder:"FILE"`
	Secret                string `help:"With --plane: the file that cotalctl services secret has written." placeholder:"FILE"`
	Metrics               string `aliases:"listen" help:"Serve /metrics, /healthz and /readyz on this address." placeholder:"HOST:PORT"`
	flags.ConnectionFlags `set:"server_help=Server URLs. Default: those of the plane."`
	dutyFlags
}

func (c *servicesServeCmd) Help() string {
	return "It needs no key: each service logs in through the plane. It waits for the plane, stands by while another process is active, " +
		"and logs as JSON on standard error. On SIGTERM it hands over to a standby and exits. See cotalctl explain services#cotals-services.\n\n" +
		app.Examples("cotalctl plane evictor &", "cotalctl plane serve &", "cotalctl services serve")
}

func (c *servicesServeCmd) Validate() error {
	if (c.Plane == "") != (c.Secret == "") {
		return errors.New("--plane and --secret must be used together")
	}
	return nil
}

func (c *servicesServeCmd) Run(a *app.App) error { return serve.Run(a, c.Metrics, c.serve) }

func (c *servicesServeCmd) serve(a *app.App, p *serve.Process) error {
	servers, err := c.Reach(a, c.Dir, workspace.Named, 0)
	if err != nil {
		return err
	}
	config := servicesd.Config{Server: servers.URLs, Options: servers.Options, Log: p.Log, LogDropped: p.Buffer.Dropped}
	if c.Plane == "" {
		config.Plane, err = c.Client(a)
	} else {
		config.Plane, err = exchangeFlags{c.Plane, c.PlaneCA}.holder(a, c.Secret)
	}
	if err != nil {
		return err
	}
	if config.Services, err = c.services(a); err != nil {
		return err
	}
	serve := func(ctx context.Context, _ string) error {
		process := servicesd.New(config)
		if err := p.Probes.Serve(process.Endpoints()); err != nil {
			return err
		}
		config.Log.Info("started", p.Probes.Attrs...)
		return process.Run(ctx)
	}
	if c.Plane != "" {
		return serve(a.Ctx, "")
	}
	return host.Watch{Dir: c.Dir, Space: c.Space, Log: config.Log, Away: p.Probes.Away}.WhileHere(a.Ctx, serve)
}

type servicesSecretCmd struct {
	Out string `short:"o" required:"" help:"File to write the secret to." placeholder:"FILE"`
	PlaneFlags
}

func (servicesSecretCmd) Help() string {
	return app.Examples("cotalctl services secret -o services.secret") + "\n\n" +
		"Protect it like the space directory: anyone who has it can read all messages and activate agents. " +
		"cotalctl principal retire local.manager revokes it."
}

func (c *servicesSecretCmd) Run(a *app.App) error {
	if err := errors.Join(checkSecretTarget(c.Out, "-o"), flags.CheckFolderOf(c.Out)); err != nil {
		return err
	}
	secret, err := askPlane(a, c.PlaneFlags, api.ServicesSecret, api.Done{})
	if err != nil {
		return err
	}
	if err := files.Replace(c.Out, []byte(secret+"\n")); err != nil {
		return exit.Failed(err, "")
	}
	app.PrintLines(a.Stdout, show.Path(c.Out)+": secret of the services")
	a.Next("on the other machine, run cotalctl services serve --plane URL --secret %s", show.Arg(c.Out))
	return nil
}
