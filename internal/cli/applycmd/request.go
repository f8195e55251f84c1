package applycmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/rollout"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/matrix"
)

// targetsOfFlag maps each target-specific flag to the targets that accept it.
var targetsOfFlag = map[string][]string{
	"dir": {"dir"}, "cluster": {"dir"}, "skip-doctor": {"dir"}, "creds": {"dir", "nsc"},
	"nsc": {"nsc"}, "nsc-store": {"nsc"}, "nsc-keys": {"nsc"},
	"conf": {"conf"}, "account": {"conf"}, "adopt-login": {"conf", "nsc"}, "without": {"conf"}, "wait": {"conf"}, "write": {"conf"},
}

// target returns the target that the flags select.
func (c *ApplyCmd) target(a *app.App) (target.Target, error) {
	switch {
	case c.Conf != "":
		if err := CheckTargetFlags(a, "conf"); err != nil {
			return nil, err
		}
		return c.confTarget(a)
	case c.Nsc != "":
		store, err := c.StoreTarget(a)
		store.AdoptLogins = c.AdoptLogin
		return store, err
	}
	return space.Target{Dir: c.Dir, Fit: new(c.FitFlags.Before(a, "apply", c.Timeout))}, CheckTargetFlags(a, "dir")
}

// CheckTargetFlags refuses the flags of another target.
func CheckTargetFlags(a *app.App, chosen string) error {
	for _, flag := range sorted.Keys(targetsOfFlag) {
		switch targets := targetsOfFlag[flag]; {
		case !a.Given[flag] || slices.Contains(targets, chosen):
		case flag == targets[0]:
			return exit.Usage(errors.New("apply needs exactly one target"), "give one of --dir D, --nsc ACCOUNT and --conf FILE, with its value")
		default:
			return exit.Usage(fmt.Errorf("--%s is only for --%s", flag, strings.Join(targets, " and --")), "")
		}
	}
	return nil
}

// TargetRequest builds the first part of a request: the servers that f names, and out as the place for credentials.
func TargetRequest(f flags.ServerFlags, a *app.App, out string) (target.Request, error) {
	servers, err := f.Request("", "")
	if err == nil && (out == "" || out == "-") {
		err = exit.Usage(fmt.Errorf("--out must be a directory, not %q", out), "credentials are never printed")
	}
	env := a.Env()
	return target.Request{Out: target.Out(show.Path(kong.ExpandPath(out))), Server: f.Server, Offline: f.Offline, Options: servers.Options,
		Timeout: servers.Timeout, Context: env.Context, Now: env.Now, Rand: env.Rand, Notes: env.Notes, Wrote: env.Wrote}, err
}

// load reads the flags and the policy, which must compile and pass its tests and its audit.
func (c *ApplyCmd) load(a *app.App, into target.Target) (req target.Request, err error) {
	req, err = TargetRequest(c.ServerFlags, a, c.Out)
	if err := cmp.Or(c.FitFlags.Check(a), err); err != nil {
		return req, err
	}
	req.Returning, req.Renew, req.Force, req.Servers, req.Creds = c.Previous, c.Renew, c.Force, c.Servers, c.Creds
	file := c.File
	if c.Previous || c.Stored {
		if file, err = c.keptFile(a, into.Home()); err != nil {
			return req, err
		}
		req.Kept = file
	}
	if req.Policy, req.Text, err = readPolicy(a, file); err != nil {
		return req, err
	}
	req.DeleteConsumers = c.DeleteConsumers
	if err = rollout.Check(&req, c.Adopt); err == nil {
		err = c.share(a, into.Home(), &req)
	}
	return req, err
}

func readPolicy(a *app.App, file string) (*contract.Contract, []byte, error) {
	const hint = "apply takes a policy file; cotalctl init policy.yaml writes one"
	if file == "" {
		return nil, nil, exit.Usage(errors.New(`expected "<file>"`), hint)
	}
	text, err := a.Files.Read(file, source.MaxBytes)
	if err != nil {
		return nil, nil, exit.Failed(err, hint)
	}
	policy, err := matrix.ParsePolicy(file, text)
	return policy, text, err
}

// keptFile returns the previous or the stored version of the policy that c.File names, or of the only applied policy if c.File is "".
func (c *ApplyCmd) keptFile(a *app.App, home string) (string, error) {
	version, flag := target.State.Previous, "--previous"
	if c.Stored {
		version, flag = target.State.Current, "--stored"
	}
	names, err := target.Policies(home)
	switch {
	case c.Stored && c.Previous:
		return "", exit.Usage(errors.New("--stored and --previous cannot be used together"), "")
	case slices.Contains(names, c.File):
		return version(target.State{Home: home, Policy: c.File})
	case c.File != "":
		policy, _, err := readPolicy(a, c.File)
		if err != nil {
			return "", err
		}
		return version(target.State{Home: home, Policy: policy.Name})
	case err != nil:
		return "", err
	case len(names) == 0:
		return "", exit.Refused(fmt.Errorf("%s holds no applied policy", show.Path(home)), "name the target with --dir, --nsc or --conf")
	case len(names) > 1:
		return "", exit.Usage(fmt.Errorf("the target has the policies %s", apply.Names(names)), "name one: cotalctl apply FILE "+flag)
	}
	return version(target.State{Home: home, Policy: names[0]})
}
