package main

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

// holderFlags name the holder of a lifecycle in a space.
type holderFlags struct {
	Space string `help:"Space. Default: the directory's only one." placeholder:"NAME"`
	dirFlag
	paramFlags
	serverFlags
	planFlags
}

type provisionPrincipalCmd struct {
	holderFlags
	fitFlags
}

func (provisionPrincipalCmd) Help() string {
	return examplesInSpace("cotalctl provision principal "+exampleAgent+" \\\n  --set role=reviewer --set 'allowSubscribe=team.>'") + "\n\n" +
		"For durables of the read mediator, name them in the file of -f, such as readers: [{dec: {endpoint: com.acme.deploy}}]"
}

func (c *provisionPrincipalCmd) Run(a *app) error {
	return c.provision(a, space.Principal, c.fitFlags)
}

type provisionEndpointCmd struct {
	holderFlags
	fitFlags
}

func (provisionEndpointCmd) Help() string {
	return examplesInSpace(exampleServe, "cotalctl provision endpoint -f serve.yaml") + "\n\n" +
		"See cotalctl explain files for a complete serve file. owner and actor, if given, name the endpoint's principal. It writes no service " +
		"record or governance: registration does that."
}

func (c *provisionEndpointCmd) Run(a *app) error {
	return c.provision(a, space.Endpoint, c.fitFlags)
}

// provision runs the doctor's checks, then creates what one holder of a lifecycle owns.
func (c holderFlags) provision(a *app, lifecycle string, f fitFlags) error {
	if err := f.check(a); err != nil {
		return err
	}
	s, err := c.open(a, new(f.before(a, "provision "+lifecycle, c.Timeout)))
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := s.ProvisionHolder(lifecycle, c.params(a))
	if err := c.finish(a, change, err); err != nil {
		return err
	}
	if !c.Plan && change.Plan.Pending() > 0 {
		a.next("unless it has a credential, run cotalctl mint PROFILE -o FILE%s with the same parameters", a.repeat("dir", "space"))
	}
	return nil
}

func (c holderFlags) open(a *app, fit *space.FitRequest) (*space.Space, error) {
	req, err := c.holderRequest(a, fit)
	if err != nil {
		return nil, err
	}
	return space.Open(a.env(), req)
}

func (c holderFlags) holderRequest(a *app, fit *space.FitRequest) (space.Request, error) {
	req, err := c.request(c.Dir, c.Space)
	req.Fit, req.PlanOnly = fit, c.Plan
	req.AskPlane = func(values map[string]any) error { return planeFlags{c.Space, c.dirFlag}.checkNotOfPlane(a, values) }
	return req, err
}

// checkNotOfPlane refuses to change the durables and ACL row of a lifecycle that the plane owns. Lifecycles older than the plane pass.
func (f planeFlags) checkNotOfPlane(a *app, values map[string]any) error {
	list, err := askPlane(a, f, api.Show, api.Who{Name: fmt.Sprintf("%v.%v", values["owner"], values["actor"])})
	if notFound(err) {
		return nil
	}
	for _, p := range list {
		if p.UID == fmt.Sprint(values["uid"]) {
			return exit.Refused(fmt.Errorf("lifecycle %s of %s belongs to the authority plane", p.UID, p.Principal),
				"cotalctl principal retire removes it; to change its grants, then activate it again")
		}
	}
	return err
}
