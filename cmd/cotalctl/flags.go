package main

import (
	"fmt"
	"os"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

// textAsGiven decodes a string argument byte for byte. Kong's own mapper passes it through JSON, which mangles file names that are not
// UTF-8.
func textAsGiven(ctx *kong.DecodeContext, target reflect.Value) error {
	t, err := ctx.Scan.PopValue("string")
	if err == nil {
		target.SetString(fmt.Sprint(t.Value))
	}
	return err
}

// pathAsGiven is textAsGiven for a path, which becomes absolute.
func pathAsGiven(ctx *kong.DecodeContext, target reflect.Value) error {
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

// outputFlag chooses how a result is printed; it never changes the exit code.
type outputFlag struct {
	Output string `short:"o" enum:"text,json" default:"text" help:"Output format: text or json."`
}

func (o outputFlag) json() bool { return o.Output == "json" }

// dirFlag names the space directory. The default directory need not exist.
type dirFlag struct {
	Dir string `default:"./.cotal" help:"Space directory. Default: ./.cotal." type:"path" placeholder:"DIR"`
}

// defaultContract is used if neither a flag nor the space names a contract.
const defaultContract = "cotal-v0.5"

// contractFlags choose a contract and a topology of it.
type contractFlags struct {
	Contract string `help:"Contract: an embedded name, a policy file or a directory. Default: the space's, else cotal-v0.5." placeholder:"NAME|FILE|DIR"`
	Topology string `help:"Topology of the contract. Default: the space's, else the contract's." placeholder:"NAME"`
}

func (f contractFlags) choice() space.Choice {
	return space.Choice{Contract: f.Contract, Topology: f.Topology, Default: defaultContract}
}

// loadFor loads the contract for a space that may have been provisioned in a directory, and returns the name of that space.
func (f contractFlags) loadFor(a *app, dir, name string, absent space.Absence) (*contract.Contract, *contract.Topology, string, error) {
	return f.choice().LoadFor(space.Place{Dir: dir, Named: a.given["dir"], Space: name}, absent)
}

// paramFlags give a profile's parameters.
type paramFlags struct {
	Set    []string `help:"Parameter of the profile; repeatable. Separate the values of a list by commas." placeholder:"k=v" sep:"none"`
	Params []string `short:"f" help:"YAML or JSON file of parameters; - is standard input. Repeatable, if no key is in two files. --set overrides it. Default: the file that COTALCTL_PARAMS names." placeholder:"FILE" sep:"none"`
}

func (f paramFlags) params(a *app) space.Params {
	if file := os.Getenv("COTALCTL_PARAMS"); file != "" && len(f.Params) == 0 {
		f.Params = []string{file}
	}
	return space.Params{Set: f.Set, Params: f.Params, Files: a.files}
}

// waitFlag is a duration above zero.
type waitFlag time.Duration

// UnmarshalText parses the flag's value.
func (f *waitFlag) UnmarshalText(text []byte) error {
	d, err := time.ParseDuration(string(text))
	if err != nil || d <= 0 {
		return fmt.Errorf("got %q, want a duration above zero such as 500ms or 10s", text)
	}
	*f = waitFlag(d)
	return nil
}

func (f waitFlag) duration() time.Duration { return time.Duration(f) }

// lifetimeFlag is a duration that may also be written in days, as in contracts.
type lifetimeFlag time.Duration

// UnmarshalText reads a positive duration.
func (f *lifetimeFlag) UnmarshalText(text []byte) error {
	s := string(text)
	if days, ok := strings.CutSuffix(s, "d"); ok {
		n, err := strconv.ParseUint(days, 10, 16)
		if err != nil || n == 0 {
			return fmt.Errorf("got %q, want a number of days such as 30d", s)
		}
		*f = lifetimeFlag(time.Duration(n) * 24 * time.Hour)
		return nil
	}
	d, err := time.ParseDuration(s)
	if err != nil || d <= 0 {
		return fmt.Errorf("got %q, want a duration above zero such as 10m, 12h or 30d", s)
	}
	*f = lifetimeFlag(d)
	return nil
}

// firstGiven returns the first of the named flags that is on the command line, or "".
func (a *app) firstGiven(flags ...string) string {
	for _, flag := range flags {
		if a.given[flag] {
			return flag
		}
	}
	return ""
}

// refuseFlags returns a usage error if one of the flags was given. The message is the flag, followed by why.
func (a *app) refuseFlags(why, hint string, flags ...string) error {
	if flag := a.firstGiven(flags...); flag != "" {
		return exit.Usage(fmt.Errorf("--%s %s", flag, why), hint)
	}
	return nil
}
