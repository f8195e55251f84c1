// Package probecmd is cotalctl probe.
package probecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/credential"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/tool/probe"
	"github.com/cotalctl/cotalctl/internal/tool/probe/sandbox"
	"github.com/cotalctl/cotalctl/matrix"
)

type ProbeCmd struct {
	Profiles []string       `arg:"" optional:"" name:"profile" help:"Profiles to probe, and a policy file. A file alone means all its profiles."`
	All      bool           `help:"Probe every profile that the policy or contract declares."`
	Space    string         `help:"Space. Default: the directory's only one." placeholder:"NAME"`
	Account  string         `help:"Only this account. Default: all of the profile; with --creds or --context, its own." placeholder:"NAME"`
	Verbose  bool           `short:"v" help:"List every disagreement, what was not tried, and how each accepted risk was demonstrated."`
	Live     bool           `help:"Use running servers instead of a temporary broker. Nothing is delivered or stored."`
	Creds    string         `type:"path" help:"With --live: try this .creds file or nkey seed instead of minting." placeholder:"FILE"`
	Timeout  flags.WaitFlag `group:"Connection:" default:"30s" help:"Longest wait for an answer. Default: 30s." placeholder:"DURATION"`
	//lint:ignore SA5008 kong reads each set
	flags.ConnectionFlags `set:"server_help=With --live: the servers to ask. Default: the directory's or the context's." set:"context_help=With --live: try the login of this context of the nats command instead of minting."`
	flags.ContractFlags
	flags.DirFlag
	flags.ParamFlags
	flags.OutputFlag
}

func (ProbeCmd) Help() string {
	return app.ExamplesInSpace("cotalctl probe observer", "cotalctl probe observer --live") + "\n\n" +
		"For a policy: cotalctl probe policy.yaml. Without --set, sample values fill the parameters. " +
		"Exit code 3 if the server disagrees with the prediction. See cotalctl explain probe."
}

func (c *ProbeCmd) Run(a *app.App) error {
	return c.Use(a, flags.Reading(&c.Contract, flags.Each(c.Profiles, c.Files(&c.Creds)...)...), c.run)
}

func (c *ProbeCmd) run(a *app.App) error {
	if err := cmp.Or(c.takePolicy(), c.check(a)); err != nil {
		return err
	}
	if c.All || len(c.Profiles) > 0 {
		c.ImplyContract(a, c.Dir, c.Space)
	}
	run := c.ownBroker
	if c.existing() {
		run = c.liveExisting
	} else if c.Live {
		run = c.liveMinted
	}
	report := probe.NewReport()
	err := run(a, report)
	if errors.Is(err, context.Canceled) { // avoid the usual hint, which says that a second run resumes
		err = exit.Failed(errors.New("interrupted"), "nothing was changed")
	}
	if err != nil && report.Operations == 0 {
		return err
	}
	report.Complete = err == nil
	printed := a.Print(c.JSON(), report, func() { report.Write(a.Stdout, c.Verbose) })
	return cmp.Or(err, printed, app.FindingsIf(len(report.Disagreements) > 0))
}

// takePolicy moves a policy file from the arguments to --contract.
func (c *ProbeCmd) takePolicy() error {
	i := slices.IndexFunc(c.Profiles, matrix.IsPolicyName)
	if i < 0 {
		return nil
	}
	if c.Contract != "" || slices.ContainsFunc(c.Profiles[i+1:], matrix.IsPolicyName) {
		return exit.Usage(errors.New("only one policy or contract can be probed at a time"), "probe each in a separate run")
	}
	c.Contract = c.Profiles[i]
	c.Profiles = slices.Delete(c.Profiles, i, i+1)
	c.All = c.All || len(c.Profiles) == 0 && !c.existing()
	return nil
}

// existing reports whether a login was given, so that nothing is minted.
func (c *ProbeCmd) existing() bool { return c.Creds != "" || c.Context != "" }

func (c *ProbeCmd) hasParams() bool { return len(c.Set)+len(c.Params) > 0 }

func (c *ProbeCmd) check(a *app.App) error {
	if flag := a.FirstGiven("server", "creds", "context", "tlsca", "tlscert", "tlskey", "tlsfirst"); flag != "" && !c.Live {
		return exit.Usage(fmt.Errorf("--%s needs --live", flag), "without --live the probe uses a temporary broker")
	}
	switch {
	case a.Given["server"] && c.Server == "", a.Given["context"] && c.Context == "":
		return exit.Usage(errors.New("--server or --context is empty"), "give it a value, or leave it out")
	case c.Creds != "" && c.Context != "":
		return exit.Usage(errors.New("--creds and --context cannot be used together"), "")
	case c.All && len(c.Profiles) > 0:
		return exit.Usage(errors.New("name profiles or use --all, not both"), "")
	case c.existing() && (c.All || len(c.Profiles) > 1):
		return exit.Usage(errors.New("an existing login can be compared with only one profile"), "name that profile, or none to try its own permissions")
	case !c.existing() && !c.All && len(c.Profiles) == 0:
		return exit.Usage(errors.New("no profile to probe"), "name profiles, or use --all")
	case c.hasParams() && len(c.Profiles) != 1:
		return exit.Usage(errors.New("--set and --params are for one profile"), "name exactly one")
	case c.existing() && len(c.Profiles) == 0 && c.Contract+c.Topology+c.Space+c.Account != "":
		return exit.Usage(errors.New("no profile to compare the login with"),
			"name one, or leave out --contract, --topology, --space and --account")
	}
	return nil
}

func (c *ProbeCmd) ownBroker(a *app.App, report *probe.Report) error {
	plan, err := c.plan(a, "")
	if err != nil {
		return err
	}
	return sandbox.Run(a.Ctx, plan, report, sandbox.Options{Wait: c.Timeout.Duration(), Now: a.Now, Rand: a.Rand})
}

// plan compiles the users to probe. key is the public key of an existing login, or "".
func (c *ProbeCmd) plan(a *app.App, key string) (*probe.Plan, error) {
	ct, topology, name, err := c.LoadFor(a, c.Dir, c.Space, record.MayBeFree)
	if err != nil {
		return nil, err
	}
	if name == "" && ct.Policy {
		name = ct.Name
	}
	plan, err := probe.NewPlan(ct, topology, cmp.Or(name, "main"), a.Rand)
	if err != nil {
		return nil, credential.BadInput(err)
	}
	names := sorted.Set(c.Profiles)
	if c.All {
		names = contract.DeclaredProfiles(ct)
	}
	for _, name := range names {
		if err := c.add(a, plan, name, key); err != nil {
			return nil, err
		}
	}
	plan.Users = slices.DeleteFunc(plan.Users, func(u *probe.User) bool { return c.Account != "" && u.Account != c.Account })
	if len(plan.Users) == 0 {
		return nil, exit.Usage(errors.New("no profile to probe"), "check --account; the accounts are "+strings.Join(topology.Accounts, ", "))
	}
	return plan, nil
}

func (c *ProbeCmd) add(a *app.App, plan *probe.Plan, name, key string) error {
	profile, err := record.FindProfile(plan.Contract, name)
	if err != nil {
		return err
	}
	if _, err := record.AccountOf(plan.Contract, plan.Topology, profile, c.Account); err != nil && !c.All {
		return err
	}
	params := c.Given(a)
	if len(c.Profiles) != 1 || !c.existing() && len(params.Set)+len(params.Params) == 0 {
		return plan.Add(profile)
	}
	in, err := params.Input(profile, plan.Space)
	if err != nil {
		return err
	}
	in.UserKey = key
	return credential.BadInput(plan.Add(profile, in))
}
