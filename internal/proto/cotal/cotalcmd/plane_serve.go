package cotalcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/endpointfile"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/host"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

type planeServeCmd struct {
	PlaneFlags
	Exchange     string         `default:"127.0.0.1:4280" help:"Address of the exchange, where clients get login tokens. Default: ${default}." placeholder:"HOST:PORT"`
	ExchangeCert string         `name:"https-cert" aliases:"exchange-cert" help:"Certificate for HTTPS, which every address but loopback needs." placeholder:"FILE"`
	ExchangeKey  string         `name:"https-key" aliases:"exchange-key" help:"Key of that certificate." placeholder:"FILE"`
	URL          string         `name:"public-url" aliases:"url" help:"URL by which clients reach the exchange. Default: made from its address." placeholder:"URL"`
	OIDC         string         `name:"oidc" help:"Issuer whose tokens identify people." placeholder:"URL"`
	Audience     string         `help:"Audience that those tokens must have." placeholder:"NAME"`
	OIDCCA       string         `name:"oidc-ca" help:"CA certificates that the issuer is checked against. Default: the system's." placeholder:"FILE"`
	OIDCKeys     string         `name:"oidc-keys" help:"Address of the issuer's key set, if it is on another host, as Google's is." placeholder:"URL"`
	TTL          flags.WaitFlag `aliases:"lifetime" default:"15m" help:"Lifetime of a login token, and of a connection with it. Default: ${default}." placeholder:"DURATION"`
	Metrics      string         `aliases:"listen" help:"Serve /metrics, /healthz and /readyz on this address." placeholder:"HOST:PORT"`
	Timeout      flags.WaitFlag `group:"Connection:" default:"10s" help:"Longest wait for a server. Default: ${default}." placeholder:"DURATION"`
	flags.ConnectionFlags
	flags.FitFlags

	Commands  []string           `help:"Serve file of an endpoint whose commands handles may grant; repeatable." placeholder:"FILE" sep:"none"`
	MaxSturdy flags.LifetimeFlag `help:"Longest lifetime of a sturdy handle. Default: 30d." placeholder:"DURATION"`

	All         bool           `help:"Serve every space that has a plane, with its evictor and services. In --public-url and --server, {space} is its name."`
	AuthTimeout flags.WaitFlag `help:"With --all: longest authorization timeout of the servers. Default: 2s, with TLS 3s." placeholder:"DURATION"`
	dutyFlags
}

func (c *planeServeCmd) Help() string {
	return "The first start opts the space in permanently: from then on agents come from cotalctl principal, not from mint. " +
		"It prints the URL of the exchange when it is ready, and logs as JSON on standard error. " +
		"When it loses its server, it starts again by itself. See cotalctl explain plane. " +
		"With --all it opts no space in: see cotalctl explain services#all-spaces-in-one-process.\n\n" +
		app.Examples("cotalctl plane evictor &", "cotalctl plane serve", "cotalctl plane serve --all --metrics 127.0.0.1:9464")
}

func (c *planeServeCmd) Validate() error {
	if got := c.TTL.Duration(); got < 5*time.Second || got > time.Hour {
		return fmt.Errorf("--ttl must be 5s to 1h, not %s", got)
	}
	switch {
	case c.All && c.Space != "":
		return errors.New("--all and --space cannot be used together")
	case !c.All && (c.Programs != "" || c.AuthTimeout != 0):
		return errors.New("--programs and --auth-timeout need --all")
	case c.AuthTimeout.Duration() > time.Minute:
		return fmt.Errorf("--auth-timeout must be at most 1m, not %s", c.AuthTimeout.Duration())
	}
	return nil
}

func (c *planeServeCmd) Run(a *app.App) error { return serve.Run(a, c.Metrics, c.serve) }

func (c *planeServeCmd) serve(a *app.App, p *serve.Process) (err error) {
	config, err := c.config(a, p)
	if err != nil {
		return err
	}
	if c.All {
		return c.serveAll(a, config, p)
	}
	watch := host.Watch{Dir: c.Dir, Space: c.Space, Log: config.Log, Away: p.Probes.Away,
		Linger: func(ctx context.Context, _ string) { _ = retry.Sleep(ctx, servicesLead) }}
	return watch.WhileHere(a.Ctx, func(ctx context.Context, name string) error {
		config.Space.Name = name
		announced := false
		return host.Restart(ctx, config.Log, func(ready func()) error {
			return c.serveOnce(ctx, config, p, func(server *plane.Server) {
				config.Web.Address = server.Address() // credential files name the port
				if ready(); !announced {
					announced = true
					fmt.Fprintln(a.Stdout, server.URL())
				}
			})
		})
	})
}

// serveOnce runs one plane, until ctx ends or the plane cannot go on.
func (c *planeServeCmd) serveOnce(ctx context.Context, config plane.Config, p *serve.Process, ready func(*plane.Server)) (err error) {
	if config.Space.Server, err = workspace.OrBroker(ctx, config.Space.Server, c.Dir); err != nil {
		return err
	}
	config.Process = ctx
	defer space.KeepSystem(config.Env, config.Space, nil)()
	server, err := plane.Start(config)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, server.Close()) }()
	if err := p.Probes.Serve(server.Endpoints()); err != nil {
		return err
	}
	config.Log.Info("serving", append(p.Probes.Attrs, "exchange", server.URL())...)
	ready(server)
	if err = server.Wait(ctx); err != nil {
		_ = p.Probes.Away() // cannot fail: the listener is open
	}
	return err
}

// serveAll serves every space that has a plane. It names its leases after the machine. Only one such process serves a directory, so an existing
// lease of that name is stale.
func (c *planeServeCmd) serveAll(a *app.App, config plane.Config, p *serve.Process) (err error) {
	machine, _ := os.Hostname() // leases are not used for fencing, so any name is safe
	parts := host.Parts{Plane: config, Holder: "all on " + machine, AuthTimeout: c.AuthTimeout.Duration()}
	if parts.Services, err = c.services(a); err != nil {
		return err
	}
	all, err := host.New(parts)
	if err != nil {
		return err
	}
	if err := p.Probes.Serve(all.Endpoints()); err != nil {
		return err
	}
	config.Log.Info("started", p.Probes.Attrs...)
	return all.Run(a.Ctx, func(url string) { fmt.Fprintln(a.Stdout, url) })
}

// servicesLead is how long the plane waits before it stops, so that the services of a space that is moving away can release their lease.
const servicesLead = 1500 * time.Millisecond

func (c *planeServeCmd) config(a *app.App, p *serve.Process) (config plane.Config, err error) {
	config = plane.Config{Env: a.Env(), Claims: new(sync.Map),
		Web:      plane.Web{Address: c.Exchange, URL: c.URL, Cert: c.ExchangeCert, Key: c.ExchangeKey},
		Lifetime: c.TTL.Duration(), Log: p.Log, Buffer: p.Buffer}
	config.Env.Notes = slog.NewLogLogger(config.Log.Handler(), slog.LevelWarn).Writer()
	sample := config.Web
	if c.All {
		sample.URL = strings.ReplaceAll(c.URL, plane.SpaceName, "main")
	}
	if err := cmp.Or(sample.Check(), c.Check(a)); err != nil {
		return config, err
	}
	config.MaxSturdy = time.Duration(c.MaxSturdy)
	if config.Commands, err = endpointfile.ReadRegistry(a.Files, c.Commands); err != nil {
		return config, err
	}
	if config.People, err = c.people(); err != nil {
		return config, err
	}
	sources := workspace.Awaited
	if c.All { // its spaces may be on different servers
		sources = workspace.Named
	}
	servers, err := c.Reach(a, c.Dir, sources, c.Timeout)
	config.Space, config.Fit = space.On(servers, c.Dir, c.Space), c.Before(a, "plane serve", servers)
	return config, err
}

func (c *planeServeCmd) people() (issuer *identity.Issuer, err error) {
	if c.OIDC+c.Audience+c.OIDCCA+c.OIDCKeys == "" {
		return nil, nil
	}
	issuer = &identity.Issuer{Name: "people", Kind: identity.OIDC, URL: c.OIDC, Audience: c.Audience, KeysURL: c.OIDCKeys}
	if c.OIDCCA != "" {
		if issuer.CA, err = source.ReadFile(c.OIDCCA); err != nil {
			return nil, err
		}
	}
	if err := issuer.Check(); err != nil {
		return nil, exit.Usage(err, "for example --oidc https://sso.example.com/realms/staff --audience cotal; --oidc-keys is such a URL too")
	}
	return issuer, nil
}
