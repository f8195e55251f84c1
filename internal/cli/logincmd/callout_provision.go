package logincmd

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/calloutsetup"
	"github.com/cotalctl/cotalctl/internal/core/apply/rollout"
	"github.com/cotalctl/cotalctl/internal/core/apply/spacedir"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/issuer"
	"github.com/cotalctl/cotalctl/internal/core/keydir/calloutkeys"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/check"
	"github.com/cotalctl/cotalctl/internal/login/loader"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
	"github.com/cotalctl/cotalctl/internal/tool/state"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

type calloutProvisionCmd struct {
	flags.LoginsFlags
	Yes     bool   `short:"y" help:"Provision without asking."`
	Out     string `default:"callout" help:"Directory for the keys of the service and the sentinel." placeholder:"DIR"`
	Rotate  bool   `help:"Replace all keys of the service, after a leak or a loss. Clients keep their sentinel."`
	Readmit bool   `help:"Lift the revocations that the logins file no longer lists, and confirm an edit that may let a revoked person in."`
	flags.PlanFlags
	flags.NSCFlags
	Conf              string `group:"Other targets:" help:"Print what to add to this nats-server configuration, which uses no JWTs." placeholder:"FILE"`
	Account           string `group:"Other targets:" help:"With --conf: the account that the logins go to, if there are several." placeholder:"NAME"`
	Write             bool   `group:"Other targets:" help:"With --conf: edit the configuration instead of printing."`
	Creds             string `group:"Connection:" type:"path" help:"System credential that may push account JWTs. Default: the target's own." placeholder:"FILE"`
	Servers           uint16 `help:"Number of servers that must answer." placeholder:"N"`
	flags.ServerFlags `set:"server_help=Server URLs. Default: the broker that runs on the directory, else those that are remembered, else those that the store or configuration names."`

	rules *login.Rules
}

func (calloutProvisionCmd) Help() string {
	return app.Examples("cotalctl callout provision logins.yaml --plan") + "\n\n" +
		"Run it after apply, with the same target, and again when the rules reach another account or connection type. " +
		"See cotalctl explain callout#provisioning."
}

func (c *calloutProvisionCmd) Run(a *app.App) error {
	return c.Use(a, flags.Need{Access: state.Edits, Plan: c.Plan, Target: c.Or(c.Conf), Paths: c.Files(&c.Out, &c.Creds)}, c.run)
}

func (c *calloutProvisionCmd) run(a *app.App) error {
	into, err := c.target(a)
	if err != nil {
		return err
	}
	req, err := c.wanted(a)
	if err != nil {
		return err
	}
	plan, err := rollout.Callout{Options: c.Rollout(a, c.Yes, "provision?"), Target: into,
		NoServer: func(plan *calloutsetup.Plan) string { return c.noServer(a.Work, plan) },
		Extend:   func(plan *calloutsetup.Plan) (func() error, error) { return c.planReader(a, plan) }}.Run(req)
	if home, has := into.(target.Target); has && plan != nil {
		at := target.State{Home: home.Home(), Policy: req.Space}
		if c.Plan && c.Readmit {
			issuer.NoteReadmissions(req.Notes, at, login.OriginOf(c.rules).Logins)
		} else if !c.Plan && (plan.Applied || !plan.Pending()) {
			err = cmp.Or(err, c.remember(a, req.Request, at))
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
		if !c.NamesServers() && a.Work.Conf+a.Work.Nsc+req.Server != "" {
			serve += " --server URL"
		}
		a.Next("%s", serve)
	}
	return err
}

// remember keeps the logins file with the records.
func (c *calloutProvisionCmd) remember(a *app.App, req target.Request, at target.State) error {
	if c.Readmit {
		names, err := loader.RemoveLeftovers(c.Logins)
		if err != nil {
			return exit.Failed(fmt.Errorf("%s still lists the identity of %s: %w", show.Path(c.Logins), textfmt.Printable(apply.Names(names)), err),
				"take it out by hand, and run this again")
		}
		if len(names) > 0 {
			fmt.Fprintf(req.Notes, "cotalctl: note: %s no longer lists the identity of %s; commit that\n", show.Path(c.Logins), apply.Names(names))
		}
	}
	trials := check.Try(c.rules)
	for _, t := range trials {
		if t.Admitted == 0 {
			fmt.Fprintf(req.Notes, "cotalctl: warning: rule %s admits nobody: %s\n", t.Rule.ID, t.Why())
		}
	}
	err := issuer.Remember(req, at, issuer.Provisioned{Path: c.Logins, Admitting: check.Admitting(trials), Readmit: c.Readmit})
	if err != nil || a.Work.State != nil { // its folder is gone after this run
		return err
	}
	return pointToRecords(c.LoginsFlags, c.Out, at.Home)
}

func (c *calloutProvisionCmd) target(a *app.App) (calloutsetup.Target, error) {
	switch {
	case a.Work.Conf != "":
		into := a.Work.Configuration(a.Work.Conf)
		into.Account = c.Account
		return into, flags.CheckTargetFlags(a, "conf")
	case a.Work.Nsc != "":
		store, err := a.Work.Store(a.Work.Nsc)
		return store, cmp.Or(flags.CheckTargetFlags(a, "nsc"), err)
	}
	return spacedir.Target{Dir: c.Dir}, flags.CheckTargetFlags(a, "dir")
}

// wanted builds the request from the flags and the rules.
func (c *calloutProvisionCmd) wanted(a *app.App) (req calloutsetup.Request, err error) {
	servers, err := c.Resolve(a, int(c.Servers), nil)
	if err != nil {
		return req, err
	}
	if req.Request, err = jobs.TargetRequest(a.Env(), servers, c.Out); err != nil {
		return req, err
	}
	rules, err := c.Load(a)
	if err != nil {
		return req, err
	}
	c.rules = rules
	req.Policy, req.Space, req.Topology, req.Accounts = rules.Contract, rules.Space, rules.Topology, rules.SignedAccounts()
	req.Rotate, req.Write, req.Creds = c.Rotate, c.Write, c.Creds
	canAgree := c.Yes || c.Plan || app.CanAnswer(a.Stdin)
	req.Admin = rules.Contract.Policy || canAgree // version 1.1 made no such key for a contract, and a script without --yes must not stop at it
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
func (c *calloutProvisionCmd) noServer(w *workspace.Workspace, plan *calloutsetup.Plan) string {
	switch {
	case len(plan.Settings) > 0:
		return "make these edits, then restart the server"
	case w.Conf != "":
		return "start or restart the server; a reload is not enough"
	case w.Nsc != "" || c.Offline:
		return "run it again with --server URL, and without --rotate"
	}
	return "start one with cotalctl broker run"
}
