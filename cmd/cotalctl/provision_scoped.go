package main

import (
	"cmp"

	"github.com/cotalctl/cotalctl/internal/core/space"
)

// scopedKeyFlags name a scoped key of a space.
type scopedKeyFlags struct {
	Name  string `arg:"" help:"Name of the scoped key."`
	Space string `help:"Space. Default: the directory's only one." placeholder:"NAME"`
	Creds string `group:"Connection:" type:"path" help:"System credential that may push account JWTs. Default: the directory's." placeholder:"FILE"`
	dirFlag
	serverFlags
	planFlags
}

func (f scopedKeyFlags) open(a *app, fit *space.FitRequest) (*space.Space, error) {
	req, err := f.request(f.Dir, f.Space)
	if err != nil {
		return nil, err
	}
	req.Creds, req.Fit, req.PlanOnly = f.Creds, fit, f.Plan
	return space.Open(a.env(), req)
}

type provisionScopedCmd struct {
	scopedKeyFlags
	Profile string `help:"Profile of the template. Default: the name of the key." placeholder:"NAME"`
	Account string `help:"Account of the topology. Default: the profile's own." placeholder:"NAME"`
	paramFlags
	fitFlags
}

func (provisionScopedCmd) Help() string {
	return examplesInSpace("cotalctl provision scoped agent --set reads=mediated") + "\n\n" +
		"The given parameters are the same for all users of the key. The others come from each user's tags. " +
		"A changed template disconnects its users. See cotalctl compile PROFILE --scoped."
}

func (c *provisionScopedCmd) Run(a *app) error {
	if err := c.fitFlags.check(a); err != nil {
		return err
	}
	s, err := c.open(a, new(c.fitFlags.before(a, "provision scoped", c.Timeout)))
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := s.ProvisionScoped(space.ScopedRequest{Name: c.Name, Profile: c.Profile, Account: c.Account, Params: c.params(a)})
	if err := c.carryOut(a, change, err); err != nil || c.Plan {
		return err
	}
	a.next("cotalctl mint %s --scoped %s -o FILE%s, with --set for each user's parameters", cmp.Or(c.Profile, c.Name), c.Name,
		a.repeat("dir", "space", "account"))
	return nil
}
