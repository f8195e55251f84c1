package logincmd

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"sync"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/applycmd"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/apply/conf"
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
	Account           string `group:"Other targets:" help:"With --conf: the account that takes the logins, where there are several." placeholder:"NAME"`
	Write             bool   `group:"Other targets:" help:"With --conf: edit the configuration instead of printing."`
	Creds             string `group:"Connection:" type:"path" help:"System credential that may push account JWTs. Default: the target's own." placeholder:"FILE"`
	Servers           uint16 `help:"Number of servers that must answer." placeholder:"N"`
	flags.ServerFlags `set:"or_servers=; those that the store or configuration names"`

	rules *login.Rules
}

func (calloutProvisionCmd) Help() string {
	return app.Examples("cotalctl callout provision logins.yaml --plan") + "\n\n" +
		"Run it after apply, with the same target, and again when the rules reach another account or connection type. " +
		"See cotalctl explain callout/provision."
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
	plan, err := c.attempt(a, into, req, nil)
	if err == nil && plan.Pending() && !c.Plan && !c.Yes {
		if err = app.AskYes(a, "provision?", plan.Lines(), !c.JSON()); err == nil {
			req.PlanOnly = false
			plan, err = c.attempt(a, into, req, plan)
		}
	}
	if plan != nil && c.JSON() {
		return errors.Join(err, app.WriteJSON(a.Stdout, plan))
	}
	if err == nil && plan.Applied {
		serve := "cotalctl callout serve " + show.Arg(c.Logins) + a.Repeat("contract", "topology", "space") + a.Reach()
		if a.Given["out"] {
			serve += " --keys " + show.Arg(filepath.Join(c.Out, calloutkeys.KeysFile))
		}
		if !a.Given["server"] && c.Conf+c.Nsc != "" {
			serve += " --server URL"
		}
		a.Next("%s", serve)
	}
	return err
}

func (c *calloutProvisionCmd) target(a *app.App) (calloutsetup.Target, error) {
	switch {
	case c.Conf != "":
		return conf.Target{Path: show.Path(kong.ExpandPath(c.Conf)), Account: c.Account}, applycmd.CheckTargetFlags(a, "conf")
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
	req.PlanOnly, req.Rotate, req.Write, req.Creds, req.Servers = c.Plan || !c.Yes, c.Rotate, c.Write, c.Creds, int(c.Servers)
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

// attempt makes a plan and, unless the request is PlanOnly, applies it. confirmed is the plan that the user agreed to, if any.
func (c *calloutProvisionCmd) attempt(a *app.App, into calloutsetup.Target, req calloutsetup.Request, confirmed *calloutsetup.Plan) (*calloutsetup.Plan, error) {
	rollout, err := into.PlanCallout(req)
	if err != nil {
		return nil, err
	}
	unlock := sync.OnceFunc(rollout.Close)
	defer unlock()
	plan := rollout.Plan()
	apply := plan.Pending()
	mintReader, err := c.planReader(a, plan)
	if err != nil {
		return nil, err
	}
	if confirmed != nil && !slices.Equal(plan.Changes, confirmed.Changes) {
		return plan, applycmd.PlanChanged()
	}
	if confirmed == nil && !c.JSON() {
		app.PrintLines(a.Stdout, plan.Lines()...)
	}
	if plan.Pending() && req.PlanOnly {
		return plan, nil
	}
	if apply {
		if err := rollout.Apply(); err != nil {
			return plan, err
		}
		plan.Applied = true
	}
	err = rollout.Conclude()
	if unlock(); mintReader {
		err = cmp.Or(c.mintReader(a, plan), err)
	}
	if !c.JSON() && (err == nil || len(plan.Servers) > 0) {
		app.PrintLines(a.Stdout, plan.Outcome(c.noServer(plan))...)
	}
	return plan, err
}

// noServer returns the advice to print if no running server received the callout.
func (c *calloutProvisionCmd) noServer(plan *calloutsetup.Plan) string {
	switch {
	case len(plan.Settings) > 0:
		return "make these edits, then restart the server"
	case c.Conf != "":
		return "start or restart it; a reload is not enough"
	case c.Nsc != "" || c.Offline:
		return "run it again with --server URL, and without --rotate"
	}
	return "cotalctl broker run starts one"
}
