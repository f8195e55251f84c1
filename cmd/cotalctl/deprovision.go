package main

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/core/space"
)

type deprovisionCmd struct {
	Principal deprovisionPrincipalCmd `cmd:"" next:"revoke" help:"Remove the durable consumers and records of one principal."`
	Endpoint  deprovisionEndpointCmd  `cmd:"" next:"revoke" help:"Remove the durable consumers of one endpoint."`
	Scoped    deprovisionScopedCmd    `cmd:"" next:"provision scoped" help:"Remove a scoped signing key, which disconnects its users."`
}

type deprovisionPrincipalCmd struct{ holderFlags }

func (deprovisionPrincipalCmd) Help() string {
	return examplesInSpace("cotalctl deprovision principal "+exampleAgent+" --plan") + "\n\n" +
		"To remove its readers too, give -f the file that they were provisioned with."
}

func (c *deprovisionPrincipalCmd) Run(a *app) error {
	return c.deprovision(a, space.Principal)
}

type deprovisionEndpointCmd struct {
	InstanceOnly bool `help:"Remove only what belongs to this instance. The effects and pool durables, which all instances share, stay."`
	holderFlags
}

func (deprovisionEndpointCmd) Help() string {
	return examplesInSpace(exampleServe, "cotalctl deprovision endpoint -f serve.yaml --plan") + "\n\n" +
		"All instances share the effects and pool durables, so give --instance-only for each instance but the last. " +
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

// deprovision removes what one holder owns. It skips the doctor's checks, so that removal works on unfit servers too.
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

type deprovisionScopedCmd struct{ scopedKeyFlags }

func (deprovisionScopedCmd) Help() string {
	return examplesInSpace("cotalctl provision scoped agent", "cotalctl deprovision scoped agent --plan") + "\n\n" +
		"Every user of the key is disconnected, and its credentials never work again."
}

func (c *deprovisionScopedCmd) Run(a *app) error {
	s, err := c.open(a, nil)
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := s.DeprovisionScoped(c.Name)
	return c.carryOut(a, change, err)
}
