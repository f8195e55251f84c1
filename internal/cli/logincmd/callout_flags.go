package logincmd

import (
	"cmp"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
)

// LoginsFlags name a logins file and its contract.
type LoginsFlags struct {
	Logins   string `arg:"" help:"Logins file." placeholder:"FILE"`
	Contract string `help:"Contract: an embedded name, a policy file or a directory. Default: the logins file's." placeholder:"NAME|FILE|DIR"`
	Topology string `help:"Topology of the contract. Default: the space's, else the contract's." placeholder:"NAME"`
	Space    string `help:"Space that the logins are for. Default: the logins file's." placeholder:"NAME"`
	flags.DirFlag
}

// Load reads the files anew at each call. It refuses a policy that apply would refuse.
func (f LoginsFlags) Load(a *app.App) (*login.Rules, error) {
	rules, err := loader.Load(f.Logins, loader.Options{Contract: f.Contract, Topology: f.Topology, Space: f.Space, Dir: f.Dir})
	if err != nil || !rules.Contract.Policy {
		return rules, err
	}
	if err := apply.Compiles(rules.Contract); err != nil {
		return nil, err
	}
	if err := cmp.Or(apply.CheckUsers(rules.Contract), apply.RunTests(rules.Contract)); err != nil {
		return nil, err
	}
	return rules, apply.Audit(rules.Contract, a.Now())
}
