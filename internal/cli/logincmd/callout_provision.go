package logincmd

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/applycmd"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/apply/rollout"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/login"
)

type calloutProvisionCmd struct {
	LoginsFlags
	Yes    bool   `short:"y" help:"Provision without asking."`
	Out    string `default:"callout" help:"Directory for the keys of the service and the sentinel." placeholder:"DIR"`
	Rotate bool   `help:"Replace all keys of the service, after a leak or a loss. Clients keep their sentinel."`
	flags.PlanFlags
	applycmd.NSCFlags
	Conf              string `group:"Other targets:" help:"Print what to add to this nats-server configuration, which uses no JWTs." placeholder:"FILE"`
	Account           string `group:"Other targets:" help:"With --conf: the account that the logins go to, if there are several." placeholder:"NAME"`
	Write             bool   `group:"Other targets:" help:"With --conf: edit the configuration instead of printing."`
	Creds             string `group:"Connection:" type:"path" help:"System credential that may push account JWTs. Default: the target's own." placeholder:"FILE"`
	Servers           uint16 `help:"Number of servers that must answer." placeholder:"N"`
	flags.ServerFlags `set:"or_servers=; those that the store or configuration names"`

	rules *login.Rules
}

func (calloutProvisionCmd) Help() string {
	return app.Examples("cotalctl callout provision logins.yaml --plan") + "\n\n" +
		"Run it after apply, with the same target, and again when the rules reach another account or connection type. " +
		"See cotalctl explain callout#provisioning."
}

func (c *calloutProvisionCmd) Run(a *app.App) error {
	into, err := c.target(a)
	if err != nil {
		return err
	}
	req, err := c.wanted(a)
	if err != nil {
		return err
	}
	plan, err := rollout.Callout{Options: c.Rollout(a, c.Yes, "provision?"), Target: into, NoServer: c.noServer,
		Extend: func(plan *calloutsetup.Plan) (func() error, error) { return c.planReader(a, plan) }}.Run(req)
	if plan != nil && c.JSON() {
		return errors.Join(err, app.WriteJSON(a.Stdout, plan))
	}
	if err == nil && plan.Applied {
		serve := "cotalctl callout serve " + show.Arg(c.Logins) + a.Repeat("contract", "topology", "space") + a.Reach()
		if a.Given["out"] {
			serve += " --keys " + show.Arg(filepath.Join(c.Out, calloutkeys.KeysFile))
		}
		if !a.Given["server"] && c.Conf+c.Nsc+c.Server != "" {
			serve += " --server URL"
		}
		a.Next("%s", serve)
	}
	return err
}

func (c *calloutProvisionCmd) target(a *app.App) (calloutsetup.Target, error) {
	switch {
	case c.Conf != "":
		into := applycmd.ConfTarget(a, c.Conf)
		into.Account = c.Account
		return into, applycmd.CheckTargetFlags(a, "conf")
	case c.Nsc != "":
		return c.StoreTarget(a)
	}
	return space.Target{Dir: c.Dir}, applycmd.CheckTargetFlags(a, "dir")
}

// wanted builds the request from the flags and the rules.
func (c *calloutProvisionCmd) wanted(a *app.App) (req calloutsetup.Request, err error) {
	if req.Request, err = applycmd.TargetRequest(c.ServerFlags, a, c.Out); err != nil {
		return req, err
	}
	rules, err := c.Load(a)
	if err != nil {
		return req, err
	}
	c.rules = rules
	req.Policy, req.Space, req.Topology, req.Accounts = rules.Contract, rules.Space, rules.Topology, rules.SignedAccounts()
	req.Rotate, req.Write, req.Creds, req.Servers = c.Rotate, c.Write, c.Creds, int(c.Servers)
	for _, rule := range rules.Granting() {
		if rule.Account == contract.SystemAccount {
			return req, exit.Refused(fmt.Errorf("rule %s reaches the system account, for which the service gets no key", rule.ID),
				"give system users a credential: cotalctl mint "+rule.Profile.Name)
		}
		req.MQTT, req.Leaf = req.MQTT || rule.Profile.Bearer(), req.Leaf || rule.Profile.Leaf()
	}
	if len(req.Accounts) == 0 {
		return req, exit.Refused(errors.New("the rules reach no account"), "add a rule first")
	}
	return req, nil
}

// noServer returns the advice to print if no running server received the callout.
func (c *calloutProvisionCmd) noServer(plan *calloutsetup.Plan) string {
	switch {
	case len(plan.Settings) > 0:
		return "make these edits, then restart the server"
	case c.Conf != "":
		return "start or restart the server; a reload is not enough"
	case c.Nsc != "" || c.Offline:
		return "run it again with --server URL, and without --rotate"
	}
	return "start one with cotalctl broker run"
}
