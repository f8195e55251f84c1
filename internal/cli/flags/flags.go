// Package flags has the flags that several commands share: directory, contract, parameters, servers, plans and inputs.
package flags

import (
	"errors"
	"fmt"
	"io"
	"os"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/condition"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/nats/subject"
	"github.com/cotalctl/cotalctl/spaces"
)

// TextAsGiven decodes a string argument byte for byte. Kong's own mapper passes it through JSON, which mangles file names that are not
// UTF-8.
func TextAsGiven(ctx *kong.DecodeContext, target reflect.Value) error {
	t, err := ctx.Scan.PopValue("string")
	if err == nil {
		target.SetString(fmt.Sprint(t.Value))
	}
	return err
}

// PathAsGiven is TextAsGiven for a path, which becomes absolute.
func PathAsGiven(ctx *kong.DecodeContext, target reflect.Value) error {
	t, err := ctx.Scan.PopValue("file")
	switch path := fmt.Sprint(t.Value); {
	case err != nil:
		return err
	case path == "" && ctx.Value.HasDefault: // an empty value keeps the default
	case path == source.StdinPath:
		target.SetString(path)
	default:
		target.SetString(kong.ExpandPath(path))
	}
	return nil
}

// OutputFlag chooses how a result is printed; it never changes the exit code.
type OutputFlag struct {
	Output string `short:"o" enum:"text,json" default:"text" help:"Output format: text or json."`
}

// JSON reports whether the result is wanted as JSON.
func (o OutputFlag) JSON() bool { return o.Output == "json" }

// DirFlag names the space directory. The default directory need not exist.
type DirFlag struct {
	Dir string `default:"./.cotal" help:"Space directory. Default: ./.cotal." type:"path" placeholder:"DIR"`
}

// ContractFlags choose a contract and a topology of it.
type ContractFlags struct {
	Contract string `help:"Contract: an embedded name, a policy file or a directory. Default: the space's, else cotal-v0.5." placeholder:"NAME|FILE|DIR"`
	Topology string `help:"Topology of the contract. Default: the space's, else the contract's." placeholder:"NAME"`
	EnvFlag
}

// PolicyFlag is for a command that takes a policy as its argument, so that the spelling of the other commands works there too.
type PolicyFlag struct {
	Policy string `aliases:"contract" help:"The same as the argument. Also spelled --contract." placeholder:"FILE"`
}

// Fill sets the argument from the flag.
func (f PolicyFlag) Fill(a *app.App, argument *string) error {
	switch {
	case !a.Given["policy"]:
	case f.Policy == "":
		return exit.Usage(errors.New("--policy is empty"), "name a file; is a shell variable not set?")
	case *argument != "" && *argument != f.Policy:
		return exit.Usage(fmt.Errorf("two policies are named, %s and %s", *argument, f.Policy), "give either the argument or --policy")
	default:
		*argument = f.Policy
	}
	return nil
}

// EnvFlag chooses an environment of a policy.
type EnvFlag struct {
	Env string `help:"Environment of the policy. Default: the one that the target remembers." placeholder:"NAME"`
}

// EnvOf returns the flag that chooses a policy's environment after a space, or "".
func EnvOf(policy *contract.Contract) string {
	if name := contract.EnvironmentOf(policy); name != "" {
		return " --env " + name
	}
	return ""
}

// Choice returns what the flags choose.
func (f ContractFlags) Choice() record.Choice {
	return record.Choice{Contract: f.Contract, Topology: f.Topology, Environment: f.Env, Default: spaces.DefaultContract}
}

// LoadFor loads the contract for a space, using the space's record in dir if there is one. It also returns the space's name. If the contract
// is the space's own, it warns of the conditions in which the directory may mislead its reader.
func (f ContractFlags) LoadFor(a *app.App, dir, name string, absent record.Absence) (*contract.Contract, *contract.Topology, string, error) {
	c, t, name, err := f.LoadSilently(a, dir, name, absent)
	if err == nil && name != "" && f.Contract == "" {
		WarnOfConditions(a, dir, name)
	}
	return c, t, name, err
}

// WarnOfConditions prints the findings of [ConditionsOfView].
func WarnOfConditions(a *app.App, dir, space string) {
	for _, found := range ConditionsOfView(a, dir, space) {
		a.WarnOnce(found.String())
	}
}

// ConditionsOfView returns the warnings for a command that only reads a space of the directory. The directory need not exist.
func ConditionsOfView(a *app.App, dir, space string) condition.Set {
	d, _ := record.OpenIfMade(dir) // the command reports a directory that it needs
	if d == nil {
		return nil
	}
	facts := condition.OfDirectory(d, a.Now(), space)
	facts.Serving = func() bool { return d.Serving(a.Ctx) != nil }
	return condition.Read(facts, condition.View, condition.Warn)
}

// LoadSilently is [ContractFlags.LoadFor] for a command that shows the conditions itself.
func (f ContractFlags) LoadSilently(a *app.App, dir, name string, absent record.Absence) (*contract.Contract, *contract.Topology, string, error) {
	return f.Choice().LoadFor(record.Place{Dir: dir, Named: a.Given["dir"], Space: name, Home: otherHome(a), Notes: a.Stderr}, absent)
}

// otherHome returns the records of a target that is no space directory, or "".
func otherHome(a *app.App) string {
	if a.Work == nil || a.Work.Flags() == "" {
		return ""
	}
	home, _ := a.Work.Home() // the command reports a target that it needs
	return home
}

// ParamFlags give a profile's parameters.
type ParamFlags struct {
	Set    []string `help:"Parameter of the profile; repeatable. Separate the values of a list by commas." placeholder:"k=v" sep:"none"`
	Params []string `short:"f" help:"YAML or JSON file of parameters; - is standard input. Repeatable, if no key is in two files. --set overrides it. Default: the file that COTALCTL_PARAMS names." placeholder:"FILE" sep:"none"`
}

// Files returns the files of parameters, and more, for [Need.Paths].
func (f ParamFlags) Files(more ...*string) []*string { return Each(f.Params, more...) }

// Given returns the parameters that the flags give.
func (f ParamFlags) Given(a *app.App) record.Params {
	if file := os.Getenv("COTALCTL_PARAMS"); file != "" && len(f.Params) == 0 {
		f.Params = []string{file}
	}
	return record.Params{Set: f.Set, Params: f.Params, Files: a.Files}
}

// IDFlag gives parameters as the ids that an identity provider has for its users.
type IDFlag struct {
	SetID []string `name:"set-id" help:"Like --set, for any text, such as an e-mail address. It is encoded as one token, as in the callout." placeholder:"k=v" sep:"none"`
}

// WithIDs adds the ids to some parameters.
func (f IDFlag) WithIDs(params record.Params) record.Params {
	params.IDs = f.SetID
	return params
}

// PrintTokens says which token stands for each id.
func (f IDFlag) PrintTokens(w io.Writer) {
	for _, pair := range f.SetID {
		name, id, _ := strings.Cut(pair, "=")
		app.PrintLines(w, fmt.Sprintf("in subjects, {%s} is %s for %s", name, subject.Encode(id), id))
	}
}

// WaitFlag is a duration above zero.
type WaitFlag time.Duration

// UnmarshalText parses the flag's value.
func (f *WaitFlag) UnmarshalText(text []byte) error {
	d, err := time.ParseDuration(string(text))
	if err != nil || d <= 0 {
		return fmt.Errorf("%q is not a duration above zero, such as 500ms or 10s", text)
	}
	*f = WaitFlag(d)
	return nil
}

// Duration returns the value.
func (f WaitFlag) Duration() time.Duration { return time.Duration(f) }

// LifetimeFlag is a duration that may also be written in days, as in contracts.
type LifetimeFlag time.Duration

// UnmarshalText reads a positive duration.
func (f *LifetimeFlag) UnmarshalText(text []byte) error {
	s := string(text)
	if days, ok := strings.CutSuffix(s, "d"); ok {
		n, err := strconv.ParseUint(days, 10, 16)
		if err != nil || n == 0 {
			return fmt.Errorf("%q is not a number of days above zero, such as 30d", s)
		}
		*f = LifetimeFlag(time.Duration(n) * 24 * time.Hour)
		return nil
	}
	d, err := time.ParseDuration(s)
	if err != nil || d <= 0 {
		return fmt.Errorf("%q is not a duration above zero, such as 10m, 12h or 30d", s)
	}
	*f = LifetimeFlag(d)
	return nil
}
