package spacecmd

import (
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

// HolderFlags identify one holder of a lifecycle, such as a principal, for which resources are created and removed together.
type HolderFlags struct {
	Space string `help:"Space. Default: the directory's only one." placeholder:"NAME"`
	flags.DirFlag
	flags.ParamFlags
	flags.ServerFlags `set:"server_help=Server URLs. Default: the broker that runs on the directory, else those that it remembers, else an embedded one."`
	flags.PlanFlags
}

type provisionPrincipalCmd struct {
	HolderFlags
	flags.FitFlags
}

func (provisionPrincipalCmd) Help() string {
	return app.ExamplesInSpace("cotalctl provision principal "+app.ExampleAgent+" \\\n  --set role=reviewer --set 'allowSubscribe=team.>'") + "\n\n" +
		"For durables of the read mediator, name them in the file of -f, such as readers: [{dec: {endpoint: com.acme.deploy}}]"
}

func (c *provisionPrincipalCmd) Run(a *app.App) error {
	return c.Use(a, c.need(), func(a *app.App) error { return c.provision(a, record.Principal, c.FitFlags) })
}

type provisionEndpointCmd struct {
	HolderFlags
	flags.FitFlags
}

func (provisionEndpointCmd) Help() string {
	return app.ExamplesInSpace(app.ExampleServe, "cotalctl provision endpoint -f serve.yaml") + "\n\n" +
		"See cotalctl explain files for a complete serve file. owner and actor, if given, name the endpoint's principal. It writes no service " +
		"record or governance: registration does that."
}

func (c *provisionEndpointCmd) Run(a *app.App) error {
	return c.Use(a, c.need(), func(a *app.App) error { return c.provision(a, record.Endpoint, c.FitFlags) })
}

// provision runs the doctor's checks, then creates what one holder of a lifecycle owns.
func (c *HolderFlags) provision(a *app.App, lifecycle string, f flags.FitFlags) error {
	if err := f.Check(a); err != nil {
		return err
	}
	servers, err := c.Resolve(a, f.Servers, f.Cluster)
	if err != nil {
		return err
	}
	s, err := c.open(a, servers, new(f.Before(a, "provision "+lifecycle, servers)))
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := space.ProvisionHolder(s, lifecycle, c.Given(a))
	if err := c.Finish(a, change, err); err != nil {
		return err
	}
	if !c.Plan && change.Plan.Pending() > 0 {
		a.Next("unless it has a credential, run cotalctl mint PROFILE -o FILE%s with the same parameters", a.Repeat("dir", "space"))
	}
	return nil
}

func (c *HolderFlags) need() flags.Need {
	return flags.Need{Access: state.Edits, Plan: c.Plan, Paths: c.Files()}
}

func (c *HolderFlags) open(a *app.App, servers connect.Servers, fit *space.FitRequest) (*space.Space, error) {
	req := space.On(servers, c.Dir, c.Space)
	req.Fit, req.PlanOnly = fit, c.Plan
	req.AskPlane = func(values map[string]any) error { return a.Plane.CheckNotOwned(a, c.Dir, c.Space, values) }
	return space.Open(a.Env(), req, space.ToEdit)
}
