package spacecmd

import (
	"cmp"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

// scopedKeyFlags name a scoped key of a space.
type scopedKeyFlags struct {
	Name  string `arg:"" help:"Name of the scoped key."`
	Space string `help:"Space. Default: the directory's only one." placeholder:"NAME"`
	Creds string `group:"Connection:" type:"path" help:"System credential that may push account JWTs. Default: the directory's." placeholder:"FILE"`
	flags.DirFlag
	flags.ServerFlags `set:"server_help=Server URLs. Default: the broker that runs on the directory, else those that it remembers, else an embedded one."`
	flags.PlanFlags
}

// need asks to edit the directory. paths are the command's own files.
func (f *scopedKeyFlags) need(paths ...*string) flags.Need {
	return flags.Need{Access: state.Edits, Plan: f.Plan, Paths: append(paths, &f.Creds)}
}

func (f *scopedKeyFlags) open(a *app.App, servers connect.Servers, fit *space.FitRequest) (*space.Space, error) {
	req := space.On(servers, f.Dir, f.Space)
	req.Creds, req.Fit, req.PlanOnly = f.Creds, fit, f.Plan
	return space.Open(a.Env(), req, space.ToEdit)
}

type provisionScopedCmd struct {
	scopedKeyFlags
	Profile string `help:"Profile of the template. Default: the name of the key." placeholder:"NAME"`
	Account string `help:"Account of the topology. Default: the profile's own." placeholder:"NAME"`
	flags.ParamFlags
	flags.FitFlags
}

func (provisionScopedCmd) Help() string {
	return app.ExamplesInSpace("cotalctl provision scoped agent --set reads=mediated") + "\n\n" +
		"The given parameters are the same for all users of the key. The others come from each user's tags. " +
		"A changed template disconnects its users. See cotalctl compile PROFILE --scoped."
}

func (c *provisionScopedCmd) Run(a *app.App) error {
	return c.Use(a, c.need(c.Files()...), c.run)
}

func (c *provisionScopedCmd) run(a *app.App) error {
	if err := c.FitFlags.Check(a); err != nil {
		return err
	}
	servers, err := c.Resolve(a, c.Servers, c.Cluster)
	if err != nil {
		return err
	}
	s, err := c.open(a, servers, new(c.FitFlags.Before(a, "provision scoped", servers)))
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := space.ProvisionScoped(s, space.ScopedRequest{Name: c.Name, Profile: c.Profile, Account: c.Account, Params: c.Given(a)})
	if err := c.CarryOut(a, change, err); err != nil || c.Plan {
		return err
	}
	a.Next("cotalctl mint %s --scoped %s -o FILE%s, with --set for each user's parameters", cmp.Or(c.Profile, c.Name), c.Name,
		a.Repeat("dir", "space", "account"))
	return nil
}
