package flags

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// NSCFlags name an account of an nsc store.
type NSCFlags struct {
	Nsc      string `group:"Other targets:" help:"Apply to this account of an nsc store." placeholder:"[OPERATOR/]ACCOUNT"`
	NscStore string `group:"Other targets:" type:"path" help:"With --nsc: directory of the operators. Default: the one that nsc uses." placeholder:"DIR"`
	NscKeys  string `group:"Other targets:" type:"path" help:"With --nsc: key store. Default: the one that nsc uses." placeholder:"DIR"`
}

// Or returns the target that these flags or --conf name.
func (f NSCFlags) Or(conf string) *workspace.Target {
	return &workspace.Target{Conf: conf, Nsc: f.Nsc, NscStore: f.NscStore, NscKeys: f.NscKeys}
}

// targetsOfFlag maps each target-specific flag to the targets that accept it.
var targetsOfFlag = map[string][]string{
	"dir": {"dir"}, "cluster": {"dir"}, "skip-doctor": {"dir"}, "creds": {"dir", "nsc"},
	"nsc": {"nsc"}, "nsc-store": {"nsc"}, "nsc-keys": {"nsc"},
	"conf": {"conf"}, "account": {"conf"}, "adopt-login": {"conf", "nsc"}, "without": {"conf"}, "wait": {"conf"}, "write": {"conf"},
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

// TargetRequest builds the first part of a request: its servers, and out as the place for credentials.
func TargetRequest(a *app.App, servers connect.Servers, out string) (target.Request, error) {
	if out == "" || out == "-" {
		return target.Request{}, exit.Usage(fmt.Errorf("--out must be a directory, not %q", out), "credentials are never printed")
	}
	env := a.Env()
	return target.Request{Out: target.Out(show.Relative(workspace.Absolute(out))), Server: servers.URLs, Offline: servers.Offline,
		Options: servers.Options, Timeout: servers.Timeout, Servers: servers.Expected, Recalled: servers.Recalled,
		Context: env.Context, Now: env.Now, Rand: env.Rand,
		Notes: env.Notes, Wrote: env.Wrote}, nil
}
