// Package cotalcmd has the commands of Cotal. Each is in the file of its name.
package cotalcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/embedded"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/host"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane"
	"github.com/cotalctl/cotalctl/spaces"
	"github.com/cotalctl/cotalctl/wire/ep"
)

type UpCmd struct {
	Space string `help:"Space. Default: the directory's only one, else main." placeholder:"NAME"`
	All   bool   `help:"Serve every space that has a plane; see cotalctl plane enable."`
	flags.DirFlag
	Broker   string             `aliases:"listen" default:"127.0.0.1:4222" help:"Address of the broker; port -1 is any free one. Default: ${default}." placeholder:"HOST:PORT"`
	Exchange string             `help:"Address of the plane: loopback, unless --public is given. Default: port 4280, or any free one if the broker has one." placeholder:"HOST:PORT"`
	Public   string             `help:"Admit other machines, with TLS: the name or address by which they reach this one, and the broker's port there. Default port: 4223." placeholder:"HOST[:PORT]"`
	TTL      flags.LifetimeFlag `help:"Lifetime of each credential that an invitation or a secret fetches. Default: the profile's." placeholder:"DURATION"`
	Verbose  bool               `short:"v" help:"Log all that happens, not only warnings."`
	dutyFlags
}

func (c *UpCmd) Help() string {
	return "It makes the space if there is none, and runs broker, evictor, plane and services in one process until SIGTERM. " +
		"With --public, other machines join by invitation. For a cluster, see cotalctl explain services#cotals-services.\n\n" +
		app.Examples("cotalctl up &", "cotalctl endpoint add com.acme.dice roll -o dice.creds")
}

func (c *UpCmd) Validate() error {
	if c.All && c.Space != "" {
		return errors.New("--all and --space cannot be used together")
	}
	return nil
}

func (c *UpCmd) Run(a *app.App) error { return serve.Run(a, "", c.serve) }

func (c *UpCmd) serve(a *app.App, p *serve.Process) (err error) {
	if _, _, err := serve.ListenAddress("broker", c.Broker, 4222); err != nil {
		return err
	}
	parts, err := c.parts(a, p) // validate before anything is created
	if err != nil {
		return err
	}
	public, err := c.listenPublic(&parts.Plane)
	if err != nil {
		return err
	}
	defer public.close()
	life, end := context.WithCancelCause(a.Ctx) // cancelled by a signal or by a storage failure
	defer end(nil)
	started := serve.AnnounceStart(c.Dir)
	defer started()
	var broker *embedded.Server
	if err = c.provision(a); err == nil {
		broker, err = serve.HostBroker(life, end, a, serve.BrokerFlags{DirFlag: c.DirFlag, Listen: c.Broker})
	}
	if err == nil {
		parts.Plane.Space.Server = broker.ClientURL()
		err = public.open(life, a, c.Dir, &parts.Plane)
	}
	if err == nil {
		serve := c.serveOne
		if c.All {
			serve = c.serveAll
		}
		err = serve(life, a, parts, started)
	}
	if a.Ctx.Err() != nil && broker == nil {
		err = nil
	} else if a.Ctx.Err() == nil && life.Err() != nil {
		err = context.Cause(life)
	}
	if broker != nil {
		err = errors.Join(err, broker.Shutdown())
	}
	return err
}

// parts configures the plane and services. Leases carry the fixed name "up": only one broker runs on a directory, so an existing lease of
// that name is stale.
func (c *UpCmd) parts(a *app.App, p *serve.Process) (parts host.Parts, err error) {
	usual := "127.0.0.1:4280"
	if strings.HasSuffix(c.Broker, ":-1") {
		usual = "127.0.0.1:0"
	}
	parts = host.Parts{Holder: "up", Plane: plane.Config{Env: a.Env(), Claims: new(sync.Map), Space: space.Request{Dir: c.Dir, Timeout: serve.Wait},
		Web: plane.Web{Address: cmp.Or(c.Exchange, usual)}, FetchedTTL: time.Duration(c.TTL), Log: p.ForPeople(c.Verbose)}}
	parts.Services, err = c.services(a)
	return parts, err
}

func (c *UpCmd) serveOne(life context.Context, a *app.App, parts host.Parts, started func()) error {
	watch := host.Watch{Dir: c.Dir, Space: c.Space, Log: parts.Plane.Log, Away: func() error { started(); return nil }}
	return watch.WhileHere(life, func(ctx context.Context, name string) error {
		parts.Plane.Space.Name = name
		greet := sync.OnceFunc(func() { c.greet(a, parts.Plane) })
		parts.Own = new(ep.Incarnation)
		return host.Restart(ctx, parts.Plane.Log, func(ready func()) error {
			return parts.Serve(ctx, func(s *host.Space) {
				parts.Plane.Web.Address = s.Plane.Address() // credential files name the port
				ready()
				greet()
				started()
			})
		})
	})
}

func (c *UpCmd) serveAll(life context.Context, a *app.App, parts host.Parts, started func()) error {
	if err := parts.Plane.Web.Check(); err != nil {
		return err
	}
	all, err := host.New(parts)
	if err != nil {
		return err
	}
	return all.Run(life, func(string) {
		for _, name := range all.Served() {
			fmt.Fprintf(a.Stdout, "space %s is ready on %s\n", name, parts.Plane.Space.Server)
		}
		a.Next("for another space, run cotalctl provision space NAME%s, then cotalctl plane enable NAME%[1]s", a.Repeat("dir"))
		started()
	})
}

// provision creates the space, or completes it after an interrupted run. A space that has a plane is left unchanged.
func (c *UpCmd) provision(a *app.App) error {
	if d, _ := record.OpenIfMade(c.Dir); d != nil { // SpacesIn reports a directory that cannot be opened
		if err := condition.Refusal(condition.Facts{Dir: d}, condition.Broker); err != nil {
			return err
		}
	}
	names, err := record.SpacesIn(c.Dir)
	if err != nil || c.All && len(names) > 0 {
		return err
	} else if c.Space == "" && len(names) == 0 {
		c.Space = "main"
	}
	rec, err := record.Read(c.Dir, c.Space)
	if c.Space == "" {
		_, rec, err = record.Open(c.Dir, "")
		c.Space = rec.Space
	}
	if err != nil || rec.Plane || rec.Away != "" {
		return err
	}
	request := space.Request{Dir: c.Dir, Name: c.Space, Timeout: serve.Wait, Choice: record.Choice{Default: spaces.DefaultContract}}
	if err := serve.ProvisionQuietly(a, request); err != nil || !c.All {
		return err
	}
	made, err := servicehandle.Open(a.Env(), request)
	if err != nil {
		return err
	}
	return plane.Enable(a.Ctx, made)
}

func (c *UpCmd) greet(a *app.App, config plane.Config) {
	where := a.Repeat("dir", "space")
	if c.Public != "" {
		fmt.Fprintf(a.Stdout, "space %s is ready on %s, and for other machines on %s and %s\n", c.Space, config.Space.Server, config.PublicServer, config.Web.URL)
		a.Next("cotalctl principal activate bob%s --channel team.backend --invite bob.invite", where)
		return
	}
	fmt.Fprintf(a.Stdout, "space %s is ready on %s\n", c.Space, config.Space.Server)
	a.Next("cotalctl endpoint add com.acme.dice roll%s -o dice.creds", where)
	a.Next("cotalctl principal activate alice%s --channel team.backend --call com.acme.dice -o alice.creds", where)
}
