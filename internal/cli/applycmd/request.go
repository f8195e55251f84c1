package applycmd

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/found"
	"github.com/cotalctl/cotalctl/internal/core/apply/spacedir"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/tool/jobs"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
	"github.com/cotalctl/cotalctl/matrix"
)

// target returns the target that the flags select.
func (c *ApplyCmd) target(a *app.App, servers connect.Servers) (target.Target, error) {
	switch {
	case a.Work.Conf != "":
		if err := flags.CheckTargetFlags(a, "conf"); err != nil {
			return nil, err
		}
		return c.confTarget(a)
	case a.Work.Nsc != "":
		store, err := a.Work.Store(a.Work.Nsc)
		store.AdoptLogins = c.AdoptLogin
		return store, cmp.Or(flags.CheckTargetFlags(a, "nsc"), err)
	}
	return spacedir.Target{Dir: c.Dir, Agent: a.Agent, Fit: new(c.FitFlags.Before(a, "apply", servers))}, flags.CheckTargetFlags(a, "dir")
}

// load reads the flags and the policy.
func (c *ApplyCmd) load(a *app.App, into target.Target, servers connect.Servers) (req target.Request, err error) {
	req, err = jobs.TargetRequest(a.Env(), servers, c.Out)
	if err := cmp.Or(c.FitFlags.Check(a), err); err != nil {
		return req, err
	}
	req.Returning, req.Renew, req.Force, req.Creds = c.Previous, c.Renew, c.Force, c.Creds
	req.ForceOnly = c.ForceOnly
	file := c.File
	if a.Given["as-found"] && len(c.AsFound) == 0 {
		return req, exit.Usage(errors.New("--as-found is empty"), "give it a profile; is a shell variable not set?")
	}
	if c.Previous || c.Stored || len(c.AsFound) > 0 {
		if file, err = c.keptFile(a, into.Home()); err != nil {
			return req, err
		}
		req.Kept = file
	}
	req.OwnLogins = c.OwnLogins
	req.Forget = c.ForgetServer
	req.DeleteConsumers = c.DeleteConsumers
	req.Delete = c.Delete
	if a.Given["delete"] && len(c.Delete) == 0 {
		return req, exit.Usage(errors.New("--delete is empty"), "give it a name; is a shell variable not set?")
	}
	req.LeaveEnvironment = c.LeaveEnv
	files, err := readPolicy(a, file)
	if err != nil {
		return req, err
	}
	if req.Kept != "" {
		req.KeptText = policyfiles.Text(files)
	}
	if files, err = c.choose(a, into.Home(), files, req.Kept != ""); err != nil {
		return req, err
	}
	req.Policy, err = matrix.LoadPolicy(files)
	if err == nil && len(c.AsFound) > 0 {
		req.Policy, err = found.Restore(req.Policy, c.AsFound)
	}
	if err == nil {
		req.Text = policyfiles.Text(policyfiles.Of(req.Policy))
	}
	return req, err
}

// choose returns the policy in the environment of the run. For a version that the target has kept, --env only confirms the target.
func (c *ApplyCmd) choose(a *app.App, home string, files *policyfiles.Files, kept bool) (*policyfiles.Files, error) {
	if !kept {
		return target.Recall(home, files.In(c.Env), a.Stderr), nil
	}
	own := target.State{Home: home, Policy: files.Name()}.Environment()
	if c.Env != "" && c.Env != own {
		return nil, exit.Refused(fmt.Errorf("%s does not belong to environment %q, but to %s; nothing was changed", show.Path(home), c.Env,
			cmp.Or(own, "none")), "name the target of that environment with --dir, --nsc or --conf")
	}
	return files, nil
}

func (c *ApplyCmd) start(a *app.App, req target.Request) workspace.Start {
	s := workspace.Start{Kind: "policy", Name: req.Policy.Name, Environment: contract.EnvironmentOf(req.Policy), File: c.File}
	s.Changes = func(dir string) bool {
		applied, err := target.State{Home: record.Home(dir), Policy: s.Name}.AppliedText()
		return err != nil || !bytes.Equal(policyfiles.Plain(req.Text), policyfiles.Plain(applied))
	}
	s.Instead = func(flags string) string {
		return "cotalctl apply " + show.Arg(c.File) + flags + a.Reach() + a.Repeat("env", "out")
	}
	return s
}

func readPolicy(a *app.App, file string) (*policyfiles.Files, error) {
	const hint = "apply takes a policy file; cotalctl init policy.yaml writes one"
	if file == "" && policyfiles.IsMain(flags.LocalPolicy) {
		return nil, exit.Usage(errors.New(`expected "<file>"`), "cotalctl apply "+flags.LocalPolicy)
	} else if file == "" {
		return nil, exit.Usage(errors.New(`expected "<file>"`), hint)
	}
	files, err := policyfiles.ReadWith(a.Files.Read, file)
	if err != nil {
		return nil, exit.Failed(err, hint)
	}
	return files, nil
}

// keptFile returns the previous or the stored version of the policy that c.File names, or of the only applied policy if c.File is "".
func (c *ApplyCmd) keptFile(a *app.App, home string) (string, error) {
	version, flag := target.State.Previous, "--previous"
	if c.Stored {
		version, flag = target.State.Current, "--stored"
	} else if len(c.AsFound) > 0 {
		version = target.State.Current
		flag = "--as-found " + show.Arg(strings.Join(c.AsFound, ","))
	}
	names, err := target.Policies(home)
	switch {
	case c.Stored && c.Previous:
		return "", exit.Usage(errors.New("--stored and --previous cannot be used together"), "")
	case len(c.AsFound) > 0 && c.Previous:
		return "", exit.Usage(errors.New("--as-found and --previous cannot be used together"), "")
	case slices.Contains(names, c.File):
		return version(target.State{Home: home, Policy: c.File})
	case c.File != "":
		files, err := readPolicy(a, c.File)
		if err == nil && !slices.Contains(names, files.Name()) { // otherwise no error in a file may stand in the way back
			_, err = matrix.LoadPolicy(files.Each()[0])
		}
		if err != nil {
			return "", err
		}
		return version(target.State{Home: home, Policy: files.Name()})
	case err != nil:
		return "", err
	case len(names) == 0 && len(c.AsFound) > 0:
		return "", exit.Refused(fmt.Errorf("%s has no record of a tightened user", show.Path(home)),
			"name the target with --conf or --nsc; if its records are lost, apply a policy that has the user as found")
	case len(names) == 0:
		return "", exit.Refused(fmt.Errorf("%s holds no applied policy", show.Path(home)), "name the target with --dir, --nsc or --conf")
	case len(names) > 1:
		return "", exit.Usage(fmt.Errorf("the target has the policies %s", apply.Names(names)), "name one: cotalctl apply FILE "+flag)
	}
	return version(target.State{Home: home, Policy: names[0]})
}
