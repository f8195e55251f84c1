package explaincmd

import (
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/diff"
	"github.com/cotalctl/cotalctl/internal/tool/diff/gitrev"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

type DiffCmd struct {
	Before      string `arg:"" help:"A credential, compiled set, policy, contract, server configuration, directory or nsc store."`
	After       string `arg:"" help:"The version to compare it with."`
	Path        string `arg:"" optional:"" help:"With --git: the file or directory to compare."`
	Git         bool   `help:"Take the first two arguments as git revisions."`
	NoNewAccess bool   `help:"Exit 3 if any access is gained."`
	Verbose     bool   `short:"v" help:"For policies, also list the subjects behind their lines."`
	View        string `enum:"auto,access,outline" default:"auto" help:"What to compare: access, or outline for the subjects and stores of two contracts. Default: chosen by the input."`
	flags.DirFlag
	Output string `short:"o" enum:"text,json,markdown" default:"text" help:"Output format: text, json, or markdown for an outline."`
}

func (DiffCmd) Help() string {
	return app.Examples("cotalctl init before.yaml", "sed s/orders.create/orders.new/ before.yaml > after.yaml",
		"cotalctl diff before.yaml after.yaml", "cotalctl diff cotal-v0.3 cotal-v0.5") +
		"\n\nFrom history: diff --git main HEAD policy.yaml. Exit 1 if something could not be read or is not known."
}

func (c *DiffCmd) Run(a *app.App) error {
	need := flags.Need{Access: state.Plans, Alone: true}
	if !c.Git {
		need = flags.Reading(new(""), &c.Before, &c.After)
	}
	return c.Use(a, need, c.run)
}

func (c *DiffCmd) run(a *app.App) error {
	if c.Git != (c.Path != "") {
		return exit.Usage(errors.New("diff needs two paths, or --git with two revisions and a path"), "cotalctl diff --git main HEAD policy.yaml")
	}
	if c.Before == source.StdinPath && c.After == source.StdinPath {
		return exit.Usage(errors.New("only one of the two versions can be standard input"), "")
	}
	if c.wantsOutline() {
		return c.outline(a)
	}
	if c.Output == "markdown" {
		return exit.Usage(errors.New("-o markdown needs --view outline"), "access is listed as text or json")
	}
	old, err := c.read(a, c.Before)
	if err != nil {
		return err
	}
	next, err := c.read(a, c.After)
	if err != nil {
		return err
	}
	if old.Empty() && next.Empty() {
		return exit.Failed(errors.New("nothing to compare in either version"), "name credentials, a policy, a contract or a configuration")
	}
	report := diff.Compare(old, next)
	if err := a.Ctx.Err(); err != nil {
		return err
	}
	if err := a.Print(c.Output == "json", report, func() { report.Write(a.Screen(), c.Verbose) }); err != nil {
		return err
	}
	if report.Partial {
		return exit.Failed(fmt.Errorf("the comparison is incomplete: %d listed as unknown", len(report.Unknown)), "fix what is listed as unknown")
	}
	return app.FindingsIf(c.NoNewAccess && len(report.Gained) > 0)
}

func (c *DiffCmd) read(a *app.App, version string) (*diff.Side, error) {
	if c.Git {
		return gitrev.Read(a.Ctx, version, c.Path, a.Now())
	}
	options := inventory.Options{Stream: a.Files.Read}
	dir, err := space.OpenIfMade(c.Dir)
	if err == nil && dir != nil {
		options.Provisioned, err = dir.JWTs()
	}
	if err != nil {
		return nil, err
	}
	side := diff.Read(options, version, a.Now())
	if side.Empty() && version == c.After { // an empty new version is more likely a wrong path than a removal of all access
		side.Unknown = append(side.Unknown, show.Name(version)+" holds nothing to compare")
	}
	return side, nil
}
