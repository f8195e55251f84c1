package main

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/space"
)

// holderFlags name the holder of a lifecycle in a space.
type holderFlags struct {
	Space string `help:"Space; may be left out where the directory has one." placeholder:"NAME"`
	dirFlag
	paramFlags
	serverFlags
	planFlags
}

type provisionPrincipalCmd struct {
	holderFlags
	fitFlags
}

// Help is the example under the flags.
func (provisionPrincipalCmd) Help() string {
	return examples("cotalctl provision principal "+exampleAgent+" \\\n  --set role=reviewer --set 'allowSubscribe=team.>'") + "\n\n" +
		"Durables for the read mediator stand where the file names readers: readers: [{dec: {endpoint: com.acme.deploy}}]"
}

func (c *provisionPrincipalCmd) Run(a *app) error {
	return c.provision(a, space.Principal, c.fitFlags)
}

type deprovisionPrincipalCmd struct{ holderFlags }

// Help is the example under the flags.
func (deprovisionPrincipalCmd) Help() string {
	return examples("cotalctl deprovision principal "+exampleAgent+" --plan") + "\n\n" +
		"Readers are removed as the file names them: give the file that they were provisioned with."
}

func (c *deprovisionPrincipalCmd) Run(a *app) error {
	return c.deprovision(a, space.Principal)
}

type provisionEndpointCmd struct {
	holderFlags
	fitFlags
}

// Help is the example under the flags.
func (provisionEndpointCmd) Help() string {
	return examples(exampleServe, "cotalctl provision endpoint -f serve.yaml") + "\n\n" +
		"cotalctl explain files has a serve file with all that it may hold. Its service record and governance are the registration's to write. owner and actor, where they are given, are its principal."
}

func (c *provisionEndpointCmd) Run(a *app) error {
	return c.provision(a, space.Endpoint, c.fitFlags)
}

type deprovisionEndpointCmd struct {
	InstanceOnly bool `help:"Remove what is this instance's alone: the effects and pool durables, which all instances share, stay."`
	holderFlags
}

// Help is the example under the flags.
func (deprovisionEndpointCmd) Help() string {
	return examples(exampleServe, "cotalctl deprovision endpoint -f serve.yaml --plan") + "\n\n" +
		"The effects and pool durables are those of all instances: until the endpoint's last one, give --instance-only. " +
		"Stored facts and work stay."
}

func (c *deprovisionEndpointCmd) Run(a *app) error {
	lifecycle := space.Endpoint
	if c.InstanceOnly {
		lifecycle = space.Instance
	}
	err := c.deprovision(a, lifecycle)
	if err == nil && !c.Plan {
		fmt.Fprintln(a.stderr, "cotalctl: note: credentials minted for it stay valid until they expire; "+
			"stored facts and work stay, and are delivered again to durables made anew")
	}
	return err
}

// provision makes what one holder of a lifecycle owns, after the doctor was asked.
func (c holderFlags) provision(a *app, lifecycle string, f fitFlags) error {
	if err := f.check(a); err != nil {
		return err
	}
	fit := f.before(a, "provision "+lifecycle, c.Timeout)
	s, err := c.open(a, &fit)
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := s.ProvisionHolder(lifecycle, c.params(a))
	return c.finish(a, change, err)
}

// deprovision removes what one holder owns. The doctor is not asked: whatever was once provisioned can go.
func (c holderFlags) deprovision(a *app, lifecycle string) error {
	s, err := c.open(a, nil)
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := s.RemoveHolder(lifecycle, c.params(a))
	if err = c.finish(a, change, err); err != nil || c.Plan || lifecycle != space.Principal {
		return err
	}
	note := "credentials minted for it stay valid until they expire"
	if s.KeepsRecords(lifecycle) {
		note += ", and its identity cannot be provisioned again"
	}
	fmt.Fprintln(a.stderr, "cotalctl: note: "+note)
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
