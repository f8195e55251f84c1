package main

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

type provisionCmd struct {
	Space     provisionSpaceCmd     `cmd:"" next:"mint,broker run,provision principal" help:"Create or verify a space: accounts, streams, buckets, durables, first records."`
	Principal provisionPrincipalCmd `cmd:"" next:"mint,deprovision principal" help:"Create or verify the durable consumers and records of one principal."`
	Endpoint  provisionEndpointCmd  `cmd:"" next:"mint,deprovision endpoint" help:"Create or verify the durable consumers of one endpoint, from its serve file."`
	Scoped    provisionScopedCmd    `cmd:"" next:"mint" help:"Create or verify a scoped signing key, which gives its users the permissions of a profile."`
}

type provisionSpaceCmd struct {
	Name       string `arg:"" help:"Name of the space."`
	Deployment string `help:"Deployment profile, which sets the default delivery class (§7): local or public. Default: local." placeholder:"local|public"`
	Replicas   *int   `help:"Replicas of every stream and bucket, new or existing, 1 to 5. Default: unchanged, else 1." placeholder:"N"`
	Creds      string `group:"Connection:" type:"path" help:"System credential that may push account JWTs. Default: the directory's." placeholder:"FILE"`
	CutFrom    string `help:"Move the space from this contract to that of --contract, for good. See cotalctl cutover plan." placeholder:"CONTRACT"`
	limitFlags
	dirFlag
	contractFlags
	serverFlags
	fitFlags
	planFlags
}

func (provisionSpaceCmd) Help() string {
	return examples("cotalctl provision space main --plan") + "\n\nA second run changes nothing. A change that would weaken a protected " +
		"setting is refused."
}

func (c *provisionSpaceCmd) Run(a *app) error {
	req, err := c.spaceRequest(a)
	if err != nil {
		return err
	}
	s, err := space.Prepare(a.env(), req)
	if err != nil {
		return err
	}
	defer s.Close()
	change, err := s.Provision()
	if err := c.finish(a, change, err); err != nil {
		return err
	}
	if !c.Plan && change.Plan.Pending() > 0 {
		a.nextOnServers(c.Name, change.Told())
	}
	return nil
}

func (c *provisionSpaceCmd) spaceRequest(a *app) (req space.Request, err error) {
	settings := map[string]string{}
	if c.Deployment != "" {
		settings["deployment"] = c.Deployment
	}
	replicas := 0
	if c.Replicas != nil {
		if replicas = *c.Replicas; replicas < 1 || replicas > 5 {
			return req, exit.Usage(fmt.Errorf("--replicas, got %d, want 1 to 5", replicas), "")
		}
	}
	if err := c.fitFlags.check(a); err != nil {
		return req, err
	}
	req, err = c.request(c.Dir, c.Name)
	req.Choice, req.Settings, req.Replicas, req.Creds, req.PlanOnly = c.choice(), settings, replicas, c.Creds, c.Plan
	req.Fit, req.CutFrom, req.Limits = new(c.fitFlags.before(a, "provision space", c.Timeout)), c.CutFrom, c.limits()
	return req, err
}
