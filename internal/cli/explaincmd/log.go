package explaincmd

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/apply"
	"github.com/cotalctl/cotalctl/internal/core/changelog"
	"github.com/cotalctl/cotalctl/internal/core/policyfiles"
	"github.com/cotalctl/cotalctl/internal/tool/state"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

type LogCmd struct {
	Name  string `arg:"" optional:"" help:"A profile, a user such as web.alice, a public key or a store. Default: every change." placeholder:"USER|PROFILE"`
	Last  uint   `short:"n" help:"Show only this many changes." placeholder:"N"`
	Space string `help:"Space or policy. Default: the only one." placeholder:"NAME"`
	flags.DirFlag
	logFlags
	flags.OutputFlag
}

// logFlags name the target whose log is read.
type logFlags struct {
	Conf     string `group:"Other targets:" help:"Read the log of this nats-server configuration." placeholder:"FILE"`
	Nsc      string `group:"Other targets:" help:"Read the log of this account of an nsc store." placeholder:"[OPERATOR/]ACCOUNT"`
	NscStore string `group:"Other targets:" type:"path" help:"With --nsc: directory of the operators. Default: the one that nsc uses." placeholder:"DIR"`
	NscKeys  string `group:"Other targets:" type:"path" hidden:"" help:"Accepted as by apply; no key is read." placeholder:"DIR"`
}

func (LogCmd) Help() string {
	return app.ExamplesInSpace("cotalctl log -n 5") + "\n\nThe newest change comes first. See cotalctl explain log."
}

func (c *LogCmd) Run(a *app.App) error { return c.Use(a, c.need(), c.run) }

func (f logFlags) need() flags.Need {
	return flags.Need{Access: state.Plans, Target: new(workspace.Target(f))}
}

func (c *LogCmd) run(a *app.App) error {
	name, log, err := readLog(a, c.Space)
	if err != nil {
		return err
	}
	runs := log.Runs()
	if c.Name != "" {
		if runs = changelog.About(runs, c.Name); runs == nil {
			return exit.Failed(fmt.Errorf("the log of %s has nothing about %q", name, c.Name), "a user is named with its profile, as in web.alice")
		}
	}
	if c.Last > 0 {
		runs = runs[:min(uint(len(runs)), c.Last)]
	}
	for _, damage := range log.Damaged[:min(len(log.Damaged), 5)] {
		app.PrintLines(a.Stderr, "cotalctl: warning: "+damage.String())
	}
	document := struct {
		Schema  string            `json:"schema"`
		Space   string            `json:"space"`
		Changes []changelog.Entry `json:"changes"`
	}{"cotalctl/changes/v1", name, append([]changelog.Entry{}, runs...)}
	return a.Print(c.JSON(), document, func() {
		s := a.Screen()
		if len(runs) == 0 {
			s.Line(textfmt.Plain, "No change of "+name+" is logged yet.")
		}
		for i, run := range runs {
			if i > 0 {
				fmt.Fprintln(s)
			}
			s.Line(textfmt.Bold, run.Heading())
			apply.Write(s, run.Lines()...)
		}
	})
}

// readLog reads the log of a space or policy, or of the target's only one if name is "".
func readLog(a *app.App, name string) (string, *changelog.Log, error) {
	if err := chooseTarget(a, name); err != nil {
		return "", nil, err
	}
	home, err := a.Work.Home()
	if err != nil {
		return "", nil, err
	}
	entries, err := os.ReadDir(home)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return "", nil, err
	}
	names := slice.Map(slice.Filter(entries, os.DirEntry.IsDir), os.DirEntry.Name)
	switch {
	case len(names) == 0:
		return "", nil, exit.Failed(fmt.Errorf("there is no log in %s", show.Path(home)), "name the target with --dir, --nsc or --conf, as for apply")
	case name == "" && len(names) == 1:
		name = names[0]
	case !slices.Contains(names, name):
		return "", nil, exit.Usage(fmt.Errorf("--space must be one of %s", strings.Join(names, ", ")), "")
	}
	log, err := changelog.Read(filepath.Join(home, name))
	return name, log, err
}

// chooseTarget checks the flags. Without any, and without a space directory, it takes the target of a policy in the working directory.
func chooseTarget(a *app.App, name string) error {
	named := slice.Filter([]string{"dir", "conf", "nsc"}, func(flag string) bool { return a.Given[flag] })
	if len(named) > 1 {
		return exit.Usage(fmt.Errorf("--%s and --%s name two targets", named[0], named[1]), "give one of them")
	}
	if _, err := os.Stat(a.Work.Dir); err == nil || len(named) > 0 || a.Work.State != nil {
		return nil
	}
	paths, _ := filepath.Glob("*.y*ml") // the pattern is valid
	for _, path := range paths {
		policy, err := policyfiles.Read(path)
		if err != nil || policy.Name() == "" || name != "" && policy.Name() != name {
			continue
		}
		for _, found := range workspace.Deployments(policy.Name(), ".") {
			if found.Dir == "" {
				a.Work.Target = found.Target
				app.PrintLines(a.Stderr, "cotalctl: note: using"+found.Flags())
				return nil
			}
		}
	}
	return nil
}
