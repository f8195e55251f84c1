// Package cutovercmd is cotalctl cutover.
package cutovercmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/cli/mesh"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/minting"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/tool/cutover"
	"github.com/cotalctl/cotalctl/internal/tool/probe/live"
	"github.com/cotalctl/cotalctl/internal/tool/probe/sandbox"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

type CutoverCmd struct {
	Check  cutoverCheckCmd  `cmd:"" next:"cutover plan" help:"Show what old credentials can still publish or subscribe to after the cutover."`
	Plan   cutoverPlanCmd   `cmd:"" next:"cutover delete,provision space" help:"List what to delete, provision, revoke and mint; afterwards verify the revocation on every server."`
	Delete cutoverDeleteCmd `cmd:"" next:"provision space,cutover plan" help:"Delete the old durables that block a cutover in place."`
}

// cutFlags name the new space of a cutover, and its contract.
type cutFlags struct {
	Space    string `help:"The new space. Default: the only one." placeholder:"NAME"`
	Contract string `help:"The new contract. Default: the space's if it replaces another, else cotal-v0.5." placeholder:"NAME|DIR"`
	flags.DirFlag
}

func (f cutFlags) choice(topology string) record.Choice {
	return flags.ContractFlags{Contract: f.Contract, Topology: topology}.Choice()
}

type cutoverCheckCmd struct {
	Paths []string `arg:"" name:"path" help:"Credentials, JWTs, nsc stores, or directories of them."`
	cutFlags
	Topology              string         `help:"Topology of the new space. Default: the one that it has or would get." placeholder:"NAME"`
	Verbose               bool           `short:"v" help:"List every overlap, with an example subject."`
	Live                  bool           `help:"Use running servers instead of a temporary broker. Nothing is delivered or stored."`
	Timeout               flags.WaitFlag `group:"Connection:" default:"30s" help:"Longest wait for an answer. Default: 30s." placeholder:"DURATION"`
	flags.ConnectionFlags `set:"server_help=With --live: the servers to ask. Default: the directory's."`
	flags.OutputFlag
}

func (cutoverCheckCmd) Help() string {
	return app.ExamplesInSpace("cotalctl cutover check alice.creds") + "\n\n" +
		"Exit code 3 if a credential is unknown, or an old one reaches a plane or a host-only store. See cotalctl explain upgrade#cut-over-to-v05."
}

func (c *cutoverCheckCmd) Run(a *app.App) error {
	return c.Use(a, flags.Reading(&c.Contract, flags.Each(c.Paths)...), c.run)
}

func (c *cutoverCheckCmd) run(a *app.App) error {
	if flag := a.FirstGiven("server", "context", "tlsca", "tlscert", "tlskey", "tlsfirst"); flag != "" && !c.Live {
		return exit.Usage(fmt.Errorf("--%s needs --live", flag), "without --live the check uses a temporary broker")
	}
	newSpace, jwts, err := c.newSpace(a)
	if err != nil {
		return err
	}
	report, err := c.check(a, newSpace, jwts)
	if err != nil {
		return err
	}
	if !report.Assumed && !slices.ContainsFunc(newSpace.Accounts, func(acc *keydir.Account) bool { return acc.Space == report.Space }) {
		fmt.Fprintf(a.Stderr, "cotalctl: warning: the directory has no space %s: this result does not apply to a cutover in place\n", report.Space)
	}
	if c.Live {
		err = c.checkLive(a, report, newSpace)
	} else {
		err = report.Show(a.Ctx, sandbox.Options{Wait: c.Timeout.Duration(), Now: a.Now, Rand: a.Rand})
	}
	if err != nil {
		return err
	}
	return cmp.Or(a.Print(c.JSON(), report, func() { report.Write(app.Escaped{To: a.Stdout}, c.Verbose) }), app.FindingsIf(report.Failed()))
}

// newSpace reads the space directory, if there is one, and returns its JWTs too.
func (c *cutoverCheckCmd) newSpace(a *app.App) (cutover.NewSpace, []string, error) {
	newSpace := cutover.NewSpace{Space: c.Space, Now: a.Now()}
	d, err := record.OpenIfMade(c.Dir)
	if d == nil {
		if err == nil && a.Given["dir"] {
			err = record.NoDir(c.Dir, keydir.ErrNotMade)
		}
		return newSpace, nil, err
	}
	if newSpace.Space == "" {
		_, only, err := record.Open(c.Dir, "")
		if err != nil {
			return newSpace, nil, err
		}
		newSpace.Space = only.Space
	}
	if newSpace.Accounts, err = d.Accounts(); err != nil {
		return newSpace, nil, err
	}
	jwts, err := d.JWTs()
	return newSpace, jwts, err
}

func (c *cutoverCheckCmd) check(a *app.App, newSpace cutover.NewSpace, jwts []string) (*cutover.Report, error) {
	rec, err := record.Read(c.Dir, newSpace.Space)
	if err != nil {
		return nil, err
	}
	if newSpace.Topology = cmp.Or(c.Topology, rec.Topology); rec.Topology != "" && newSpace.Topology != rec.Topology {
		return nil, exit.Usage(fmt.Errorf("--topology cannot be %q: the space was provisioned with %q", c.Topology, rec.Topology), "a space keeps its topology")
	}
	cut, err := cutover.Load(c.choice(""), rec)
	if err != nil {
		return nil, err
	}
	estate, err := inventory.Read(inventory.Options{Stream: a.Files.Read, Provisioned: jwts, Others: mesh.Reference{}}, c.Paths...)
	switch {
	case err != nil:
		return nil, err
	case len(estate.Unread) > 0:
		return nil, estate.Unread.Err()
	case len(estate.Users) == 0:
		return nil, exit.Failed(errors.New("the paths contain no user"), "name .creds files, user JWTs, or directories of them")
	}
	return cut.Check(estate, newSpace)
}

func (c *cutoverCheckCmd) checkLive(a *app.App, report *cutover.Report, newSpace cutover.NewSpace) error {
	named, err := a.Work.Servers(a.Ctx, c.Ask(workspace.Named, c.Timeout))
	if err != nil {
		return err
	}
	var servers []string
	if named.URLs != "" {
		servers = strings.Split(named.URLs, ",")
	} else if len(newSpace.Accounts) > 0 && a.FirstGiven("server", "context") == "" {
		minter, err := minting.NewBriefMinter(a.Env(), c.Dir, newSpace.Accounts[0].Space)
		if err == nil {
			servers, err = minter.Servers()
		}
		if err != nil {
			return err
		}
	}
	if len(servers) == 0 {
		return exit.Usage(errors.New("--live needs a running server"), "name it with --server URL")
	}
	fmt.Fprintln(a.Stderr, "cotalctl: note: the servers log a permissions violation for nearly every operation")
	return live.Explained(report.CheckLive(a.Ctx, live.Dialer{Options: named.Options, Wait: named.Timeout, Rand: a.Rand}, servers))
}
