package spacecmd

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/state"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

type ProvisionCmd struct {
	Space     ProvisionSpaceCmd     `cmd:"" next:"mint,broker run,provision principal" help:"Create or verify a space: accounts, streams, buckets, durables, first records."`
	Principal provisionPrincipalCmd `cmd:"" next:"mint,deprovision principal" help:"Create or verify the durable consumers and records of one principal."`
	Endpoint  provisionEndpointCmd  `cmd:"" next:"mint,deprovision endpoint" help:"Create or verify the durable consumers of one endpoint, from its serve file."`
	Scoped    provisionScopedCmd    `cmd:"" next:"mint" help:"Create or verify a scoped signing key, which gives its users the permissions of a profile."`
}

type ProvisionSpaceCmd struct {
	Name       string `arg:"" help:"Name of the space."`
	Deployment string `help:"Deployment profile, which sets the default delivery class (§7): local or public. Default: local." placeholder:"local|public"`
	Replicas   *int   `help:"Replicas of every stream and bucket, new or existing, 1 to 5. Default: unchanged, else 1." placeholder:"N"`
	Creds      string `group:"Connection:" type:"path" help:"System credential that may push account JWTs. Default: the directory's." placeholder:"FILE"`
	CutFrom    string `help:"Move the space from this contract to that of --contract. This cannot be undone. See cotalctl cutover plan." placeholder:"CONTRACT"`
	Adopt      bool   `help:"Only make an outdated copy of the space directory the current one, because the newer copy is lost."`
	Shares     string `help:"Bound Cotal's messages, and charge them to their senders. Default: unchanged, and on for a new space." placeholder:"on|off"`
	Force      bool   `help:"Also make changes that delete, strand or repeat stored messages."`
	Replace    bool   `help:"Provision the contract although its git checkout is older than the version in force."`
	flags.ConsentFlag
	flags.LimitFlags
	flags.DirFlag
	flags.ContractFlags
	OperatorFlags
	flags.AgentFlags
	flags.ServerFlags `set:"server_help=Server URLs. Default: the broker that runs on the directory, else those that it remembers, else an embedded one."`
	flags.FitFlags
	flags.PlanFlags
}

func (ProvisionSpaceCmd) Help() string {
	return app.Examples("cotalctl provision space main --plan") + "\n\nA second run changes nothing. A change that would weaken a protected " +
		"setting is refused. For servers that already have an operator, give --operator and --server."
}

func (c *ProvisionSpaceCmd) Run(a *app.App) error {
	if err := c.OfferKeys(a, ""); err != nil {
		return err
	}
	return c.Use(a, flags.Need{Access: state.Edits, Plan: c.Plan, Paths: []*string{&c.Creds, &c.Contract, &c.OperatorKey, &c.NscStore, &c.NscKeys}}, c.run)
}

func (c *ProvisionSpaceCmd) run(a *app.App) error {
	if err := c.FitFlags.Check(a); err != nil {
		return err
	}
	operator, err := c.operator(a)
	if err != nil {
		return err
	}
	servers, err := c.Resolve(a, c.Servers, c.Cluster)
	if err != nil {
		return err
	}
	req, err := c.Fill(space.On(servers, c.Dir, c.Name))
	if err != nil {
		return err
	}
	req.Creds, req.Fit = c.Creds, new(c.FitFlags.Before(a, "provision space", servers))
	if err := a.Work.CheckFirst(a.Ctx, c.Start()); err != nil {
		return err
	}
	changer := c.Changer(a)
	changer.Replace = c.Replace
	changer.Consent = c.Consent()
	change, err := changer.Provision(a.Env(), a.Work, space.Under(operator, req), c.Adopt)
	if err == nil && !c.Plan {
		a.Work.Trace(c.Start())
	}
	if change != nil && change.Verdict.Reason == apply.Harmful && !c.JSON() {
		c.Offer(a, change.Verdict.Items)
	}
	if err == nil && !c.Adopt && !c.Plan && change.Plan.Pending() > 0 {
		a.NextOnServers(c.Name, change.Reached())
	}
	return err
}

// Start describes the run for [workspace.Workspace.CheckFirst].
func (c *ProvisionSpaceCmd) Start() workspace.Start {
	return workspace.Start{Kind: "space", Name: c.Name,
		Instead: func(flags string) string { return "it with" + flags },
		Changes: func(dir string) bool { return c.Choice().Changes(dir, c.Name) }}
}

// Consent returns the harm that the flags agree to.
func (c *ProvisionSpaceCmd) Consent() apply.Consent {
	return apply.Consent{Force: c.Force, Only: c.ForceOnly}
}

// Fill adds to a request what the flags say about the space itself.
func (c *ProvisionSpaceCmd) Fill(req space.Request) (space.Request, error) {
	req.Choice, req.Settings, req.CutFrom, req.Limits = c.Choice(), map[string]string{}, c.CutFrom, c.Limits()
	if c.Deployment != "" {
		req.Settings["deployment"] = c.Deployment
	}
	switch c.Shares {
	case "":
	case "on", "off":
		req.Shares = new(c.Shares == "on")
	default:
		return req, exit.Usage(fmt.Errorf("--shares must be on or off, not %q", c.Shares), "")
	}
	if c.Replicas == nil {
		return req, nil
	}
	if *c.Replicas < 1 || *c.Replicas > 5 {
		return req, exit.Usage(fmt.Errorf("--replicas must be 1 to 5, not %d", *c.Replicas), "")
	}
	req.Replicas = *c.Replicas
	return req, nil
}
