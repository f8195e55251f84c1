package flags

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/cli/app"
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
	"agent-keys": {"dir"}, "agent-for": {"dir"}, "agent-limit": {"dir"},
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
