// Package applycmd has the commands that put a policy into force: apply and sign.
package applycmd

import (
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

type ApplyCmd struct {
	File     string   `arg:"" optional:"" help:"Policy file. With --previous it only names the policy." placeholder:"FILE"`
	Yes      bool     `short:"y" help:"Apply without asking."`
	Force    bool     `help:"With --yes: also make changes that can lose messages, widen access unseen, delete an adopted password or revoke most users."`
	Out      string   `default:"creds" help:"Directory for the credentials of the listed users." placeholder:"DIR"`
	Renew    []string `help:"Replace the credential of a listed user, or of all of a profile (with --force also the revoked ones); repeatable." placeholder:"NAME"`
	Adopt    []string `help:"Take over a declared stream, bucket or STREAM/CONSUMER that this policy did not make; repeatable." placeholder:"NAME"`
	Creds    string   `group:"Connection:" type:"path" help:"System credential that may push account JWTs. Default: the target's own." placeholder:"FILE"`
	Previous bool     `help:"Return to the policy that the last change replaced."`

	DeleteConsumers bool `help:"Delete consumers that deliver more than the policy grants, if its users may have made them."`
	flags.PlanFlags
	flags.DirFlag
	NSCFlags
	confFlags
	flags.ServerFlags `set:"or_servers=; those that the store or configuration names"`
	flags.FitFlags
}

func (ApplyCmd) Help() string {
	return app.Examples("cotalctl init shop.yaml", "cotalctl apply shop.yaml --plan") + "\n\n" +
		"A changed permission reaches connected users without a new credential, but users of a callout only at their next login. " +
		"No stream or bucket is ever deleted. See cotalctl explain apply."
}

func (c *ApplyCmd) Run(a *app.App) error {
	into, err := c.target(a)
	if err != nil {
		return err
	}
	req, err := c.load(a, into)
	if err != nil {
		return c.stillAdmitted(a, dropsUsers(into, req), err)
	}
	req.PlanOnly = c.Plan || !c.Yes
	plan, err := c.attempt(a, into, req, nil)
	if err == nil && plan.Pending() && !c.Plan && !c.Yes {
		// The target is not locked while the question is open, so the plan is made again after the answer.
		if err = app.AskYes(a, "apply?", plan.Lines(), !c.JSON()); err == nil {
			req.PlanOnly = false
			plan, err = c.attempt(a, into, req, plan)
		} else {
			err = c.stillAdmitted(a, plan.Revokes(), err)
		}
	}
	if plan != nil && c.JSON() {
		return errors.Join(err, app.WriteJSON(a.Stdout, plan))
	}
	if err == nil && plan.Pending() && !c.Plan {
		c.suggest(a, req.Policy)
	}
	return err
}

// suggest prints the next step after a change. It suggests mint only for a space directory.
func (c *ApplyCmd) suggest(a *app.App, policy *contract.Contract) {
	profiles := contract.DeclaredProfiles(policy)
	switch {
	case c.Conf != "":
		a.Next("cotalctl audit %s", show.Arg(c.Conf))
	case len(policy.Users) > 0:
		a.Next("cotalctl users %s%s", show.Arg(c.Out), a.Repeat("dir"))
	case c.Nsc == "" && len(profiles) > 0:
		where := a.Repeat("dir")
		if spaces, _ := space.SpacesIn(c.Dir); len(spaces) > 1 {
			where += " --space " + policy.Name
		}
		a.Next("cotalctl %s%s", app.MintCommand(policy.Profiles[profiles[0]]), where)
	}
}

// attempt makes a plan and, unless the request is PlanOnly, applies it. confirmed is the plan that the user agreed to, if any.
func (c *ApplyCmd) attempt(a *app.App, into target.Target, req target.Request, confirmed *apply.Plan) (*apply.Plan, error) {
	rollout, err := into.Plan(req)
	if err != nil {
		return nil, c.stillAdmitted(a, dropsUsers(into, req), err)
	}
	defer rollout.Close()
	plan := rollout.Plan()
	if c.Yes && !c.Force && !c.Plan {
		plan.LeaveStores(apply.Refused, apply.Deletes, apply.Widens, apply.Revokes)
	} else if !c.Plan {
		plan.LeaveStores(apply.Refused)
	}
	if confirmed == nil && !c.JSON() {
		app.PrintLines(a.Stdout, plan.Lines()...)
	}
	if err := c.refusal(plan, confirmed); err != nil || plan.Pending() && req.PlanOnly {
		return plan, c.stillAdmitted(a, plan.Revokes(), err)
	}
	if plan.Pending() {
		err := rollout.Apply()
		if !c.JSON() {
			app.PrintLines(a.Stdout, plan.Files(string(req.Out))...)
			showPasswords(a.Stdout, plan)
		}
		if err != nil {
			return plan, err
		}
	}
	shown := slices.Clone(plan.Items)
	if err = rollout.Conclude(); err == nil && !c.Plan {
		err = target.State{Home: into.Home(), Policy: plan.Policy}.Settle()
	}
	lines := plan.LinesSince(shown)
	if len(plan.With(apply.Unmet))+len(plan.Undone) == 0 {
		lines = append(lines, plan.Outcome(c.noServer(a)))
	}
	if !c.JSON() {
		app.PrintLines(a.Stdout, lines...)
	}
	return plan, err
}

func (c *ApplyCmd) noServer(a *app.App) string {
	switch {
	case c.Offline || c.Nsc != "":
		return "no server was told: run it again with --server URL"
	case c.Conf != "":
		return "no server was told: start it, then run apply again"
	case a.Given["dir"]:
		return "no server was told: cotalctl broker run --dir " + show.Arg(c.Dir) + " starts one"
	}
	return "no server was told: cotalctl broker run starts one"
}

// refusal returns the reason why the plan must not be applied (exit code 3), or nil.
func (c *ApplyCmd) refusal(plan, confirmed *apply.Plan) error {
	const force = "add --force if that is meant"
	refused, repairs, deletes, widens := plan.With(apply.Refused), plan.With(apply.Repair), plan.With(apply.Deletes), plan.With(apply.Widens)
	switch {
	case confirmed != nil && !plan.Same(confirmed):
		return PlanChanged()
	case len(plan.Undone) > 0:
	case len(refused) > 0:
		return exit.Refused(fmt.Errorf("%s cannot be applied; nothing was changed", apply.Names(refused)), "the lines with ! say why")
	case c.Plan && len(repairs) > 0:
		return exit.Refused(fmt.Errorf("not as last applied: %s", apply.Names(repairs)), "run it without --plan to repair that")
	case c.Plan || !c.Yes || c.Force:
	case slices.ContainsFunc(plan.Items, func(i apply.Item) bool { return i.Effect == apply.Revokes && i.Kind == apply.KindUser }):
		return exit.Refused(errors.New("an adopted login would be deleted with its password; nothing was changed"),
			"move its line outside the marks to keep it, or add --force")
	case len(plan.With(apply.Revokes)) > 0:
		return exit.Refused(errors.New("more than half of the users would be revoked; nothing was changed"), force)
	case len(widens) > 0:
		return exit.Refused(fmt.Errorf("the change widens access through %s; nothing was changed", apply.Names(widens)), force)
	case len(deletes) > 0:
		return exit.Refused(fmt.Errorf("the new settings of %s can delete messages or cannot be undone; nothing was changed", apply.Names(deletes)), force)
	}
	return nil
}

// stillAdmitted warns, if err refuses a whole run, that its revocations were not made, and says how to make them. It returns err.
func (c *ApplyCmd) stillAdmitted(a *app.App, revokes bool, err error) error {
	if err == nil || c.Plan || !revokes || app.CodeOf(err) != exit.CodeFindings {
		return err
	}
	how := "cotalctl revoke NAME shuts one out now"
	if c.Nsc != "" || c.Conf != "" {
		how = "cotalctl revoke needs a space directory, so to revoke one now, apply the last policy with only that user removed"
	}
	fmt.Fprintln(a.Stderr, "cotalctl: warning: the credentials that this run would end are still valid; "+how)
	return err
}

// dropsUsers reports, without a plan, whether the policy lacks a user that the applied one lists.
func dropsUsers(into target.Target, req target.Request) bool {
	if req.Policy == nil || req.Policy.Users == nil {
		return false
	}
	listed := map[string]bool{}
	for _, u := range req.Policy.Users {
		listed[u.Name] = true
	}
	old, _ := target.State{Home: into.Home(), Policy: req.Policy.Name}.Applied() // nil if it cannot be read
	return old != nil && slices.ContainsFunc(old.Users, func(u contract.User) bool { return !listed[u.Name] })
}

func PlanChanged() error {
	return exit.Refused(errors.New("the plan changed while you were asked; nothing was changed"), "run it again to see the new plan")
}

// showPasswords prints new passwords only to a terminal, never into a file or a log.
func showPasswords(w io.Writer, plan *apply.Plan) {
	for _, cred := range plan.Written {
		if cred.Password != "" && app.IsTerminal(w) {
			fmt.Fprintf(w, "password of %s, shown once: %s\n", cred.User, cred.Password)
		}
	}
}
