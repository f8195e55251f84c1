package flags

import (
	"cmp"
	"errors"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/apply/target"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/login"
	"github.com/cotalctl/cotalctl/internal/login/loader"
)

// LoginsFlags name a logins file and its contract.
type LoginsFlags struct {
	Logins   string `arg:"" help:"Logins file." placeholder:"FILE"`
	Contract string `help:"Contract: an embedded name, a policy file or a directory. Default: the logins file's." placeholder:"NAME|FILE|DIR"`
	Topology string `help:"Topology of the contract. Default: the space's, else the contract's." placeholder:"NAME"`
	Space    string `help:"Space that the logins are for. Default: the logins file's." placeholder:"NAME"`
	EnvFlag
	DirFlag

	first       string // see Reloader
	provisioned bool   // see [loader.Options]
}

// Load reads the files anew at each call. It refuses a policy that apply would refuse.
func (f LoginsFlags) Load(a *app.App) (*login.Rules, error) {
	rules, err := loader.Load(f.Logins, loader.Options{Contract: f.Contract, Topology: f.Topology, Space: f.Space, Dir: f.Dir, Usual: f.first,
		Environment: f.Env, Home: otherHome(a), Provisioned: f.provisioned})
	if err != nil || !rules.Contract.Policy {
		return rules, err
	}
	home := cmp.Or(otherHome(a), record.Home(f.Dir))
	if err := target.CheckEnvironment(home, target.Request{Policy: rules.Contract}); err != nil {
		return nil, exit.Refused(errors.Unwrap(err), "leave out --env, or name the target of that environment")
	}
	if err := apply.Compiles(rules.Contract); err != nil {
		return nil, err
	}
	if err := cmp.Or(apply.CheckUsers(rules.Contract), apply.RunTests(rules.Contract)); err != nil {
		return nil, err
	}
	return rules, apply.Audit(rules.Contract, a.Now())
}

// Files returns the logins file, its contract and more, for [Need.Paths].
func (f *LoginsFlags) Files(more ...*string) []*string { return append(more, &f.Logins, &f.Contract) }

// Reloader is [LoginsFlags.Load] for a service. Unless the file names a space, the rules stay with the space of the first call, whatever
// spaces the directory gets later.
func (f LoginsFlags) Reloader(a *app.App) func() (*login.Rules, error) {
	f.provisioned = true
	return func() (*login.Rules, error) {
		rules, err := f.Load(a)
		if err == nil && f.first == "" {
			f.first = rules.Space
		}
		return rules, err
	}
}
