package spacecmd

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

type DeprovisionCmd struct {
	Principal deprovisionPrincipalCmd `cmd:"" next:"revoke" help:"Remove the durable consumers and records of one principal."`
	Endpoint  deprovisionEndpointCmd  `cmd:"" next:"revoke" help:"Remove the durable consumers of one endpoint."`
	Scoped    deprovisionScopedCmd    `cmd:"" next:"provision scoped" help:"Remove a scoped signing key, which disconnects its users."`
}

type deprovisionPrincipalCmd struct{ HolderFlags }

func (deprovisionPrincipalCmd) Help() string {
	return app.ExamplesInSpace("cotalctl deprovision principal "+app.ExampleAgent+" --plan") + "\n\n" +
		"To remove its readers too, give -f the file that they were provisioned with."
}

func (c *deprovisionPrincipalCmd) Run(a *app.App) error {
	return c.Use(a, c.need(), func(a *app.App) error { return c.deprovision(a, record.Principal) })
}

type deprovisionEndpointCmd struct {
	InstanceOnly bool `help:"Remove only what belongs to this instance. The effects and pool durables, which all instances share, stay."`
	HolderFlags
}

func (deprovisionEndpointCmd) Help() string {
	return app.ExamplesInSpace(app.ExampleServe, "cotalctl deprovision endpoint -f serve.yaml --plan") + "\n\n" +
		"All instances share the effects and pool durables, so give --instance-only for each instance but the last. " +
		"Stored facts and work stay."
}

func (c *deprovisionEndpointCmd) Run(a *app.App) error {
	return c.Use(a, c.need(), c.run)
}

func (c *deprovisionEndpointCmd) run(a *app.App) error {
	lifecycle := record.Endpoint
	if c.InstanceOnly {
		lifecycle = record.Instance
	}
	err := c.deprovision(a, lifecycle)
	if err == nil && !c.Plan {
		fmt.Fprintln(a.Stderr, "cotalctl: note: credentials minted for it stay valid until they expire; "+
			"stored facts and work stay, and are delivered again to new durables")
	}
	return err
}

// deprovision removes the resources of one holder of a lifecycle. It skips the doctor's checks, so it works on servers that fail them.
func (c *HolderFlags) deprovision(a *app.App, lifecycle string) error {
	servers, err := c.Resolve(a, 0, nil)
	if err != nil {
		return err
	}
	s, err := c.open(a, servers, nil)
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := space.RemoveHolder(s, lifecycle, c.Given(a))
	if err = c.Finish(a, change, err); err != nil || c.Plan || lifecycle != record.Principal {
		return err
	}
	note := "credentials minted for it stay valid until they expire"
	if space.KeepsRecords(s.Loaded, lifecycle) {
		note += ", and its identity cannot be provisioned again"
	}
	fmt.Fprintln(a.Stderr, "cotalctl: note: "+note)
	return nil
}

type deprovisionScopedCmd struct{ scopedKeyFlags }

func (deprovisionScopedCmd) Help() string {
	return app.ExamplesInSpace("cotalctl provision scoped agent", "cotalctl deprovision scoped agent --plan") + "\n\n" +
		"Every user of the key is disconnected, and its credentials never work again."
}

func (c *deprovisionScopedCmd) Run(a *app.App) error {
	return c.Use(a, c.need(), c.run)
}

func (c *deprovisionScopedCmd) run(a *app.App) error {
	servers, err := c.Resolve(a, 0, nil)
	if err != nil {
		return err
	}
	s, err := c.open(a, servers, nil)
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := space.DeprovisionScoped(s, c.Name)
	return c.CarryOut(a, change, err)
}
