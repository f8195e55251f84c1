package explaincmd

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/tool/diff"
	"github.com/cotalctl/cotalctl/internal/tool/diff/gitrev"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

type DiffCmd struct {
	Before       string   `arg:"" help:"A credential, compiled set, policy, contract, server configuration, directory or nsc store."`
	After        string   `arg:"" optional:"" help:"The version to compare it with."`
	Path         string   `arg:"" optional:"" help:"With --git: the file or directory to compare."`
	Git          bool     `help:"Take the first two arguments as git revisions."`
	Env          []string `help:"Compare only this environment of a policy; with two, the first with the second. Default: each with itself." placeholder:"NAME"`
	NoNewAccess  bool     `help:"Exit 3 if any access is gained."`
	NoLostAccess bool     `help:"Exit 3 if any access is lost."`
	Verbose      bool     `short:"v" help:"For policies, also list the subjects behind their lines."`
	View         string   `enum:"auto,access,outline" default:"auto" help:"What to compare: access, or outline for the subjects and stores of two contracts. Default: chosen by the input."`
	flags.DirFlag
	Output string `short:"o" enum:"text,json,markdown" default:"text" help:"Output format: text, json, or markdown for an outline."`
}

func (DiffCmd) Help() string {
	return app.Examples("cotalctl init before.yaml", "sed s/orders.create/orders.new/ before.yaml > after.yaml",
		"cotalctl diff before.yaml after.yaml", "cotalctl diff cotal-v0.3 cotal-v0.5") +
		"\n\nFrom history: diff --git main HEAD policy.yaml. Two environments: diff policy.yaml --env staging --env prod. " +
		"Exit 1 if something could not be read or is not known."
}

func (c *DiffCmd) Run(a *app.App) error {
	switch {
	case len(c.Env) > 2:
		return exit.Usage(errors.New("--env takes one environment, or two to compare"), "")
	case c.After == "" && len(c.Env) == 2 && !c.Git:
		c.After = c.Before
	case c.After == "":
		return exit.Usage(errors.New(`expected "<after>"`), "name two versions, or one policy and two environments: --env staging --env prod")
	}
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
	report, err := c.compare(a)
	if err != nil {
		return err
	}
	if err := a.Ctx.Err(); err != nil {
		return err
	}
	if err := a.Print(c.Output == "json", report, func() { report.Write(a.Screen(), c.Verbose) }); err != nil {
		return err
	}
	if report.Partial {
		return exit.Failed(fmt.Errorf("the comparison is incomplete: %d listed as unknown", len(report.Unknown)), "fix what is listed as unknown")
	}
	return app.FindingsIf(c.NoNewAccess && len(report.Gained) > 0 || c.NoLostAccess && report.Loses())
}

// compare compares the environments that --env names. Without it, each environment of one version is compared with the same of the other.
func (c *DiffCmd) compare(a *app.App) (*diff.Report, error) {
	sides, err := c.readChosen(a)
	if err != nil {
		return nil, err
	}
	old, next := sides[0], sides[1]
	names := slice.AppendNew(slices.Clone(next.Environments), old.Environments...)
	if len(names) == 0 || len(c.Env) > 0 {
		if old.Empty() && next.Empty() {
			return nil, exit.Failed(errors.New("nothing to compare in either version"), "name credentials, a policy, a contract or a configuration")
		}
		return diff.Compare(old, next), nil
	}
	if applied := cmp.Or(old.AppliedFor, next.AppliedFor); slices.Contains(names, applied) {
		names = []string{applied}
	}
	var reports []*diff.Report
	for _, name := range names {
		for i, version := range []string{c.Before, c.After} {
			if len(sides[i].Environments) == 0 {
				continue
			}
			if sides[i], err = c.read(a, version, name); err != nil {
				return nil, err
			}
		}
		reports = append(reports, diff.Compare(sides[0], sides[1]))
	}
	return diff.Joined(names, reports), nil
}

// readChosen reads both versions for the environments of the flags, which at least one version must have.
func (c *DiffCmd) readChosen(a *app.App) (sides [2]*diff.Side, err error) {
	var known []string
	for i, version := range []string{c.Before, c.After} {
		name := ""
		if len(c.Env) > 0 {
			name = c.Env[min(i, len(c.Env)-1)]
		}
		if sides[i], err = c.read(a, version, name); err != nil {
			return sides, err
		}
		known = slice.AppendNew(known, sides[i].Environments...)
	}
	unreadable := known == nil && len(sides[0].Unknown)+len(sides[1].Unknown) > 0 // the report says why
	for _, name := range c.Env {
		applied := name == sides[0].AppliedFor || name == sides[1].AppliedFor
		if name == "" || !slices.Contains(known, name) && !applied && !unreadable {
			return sides, exit.Usage(fmt.Errorf("neither version has an environment %q; they have %s", name, cmp.Or(strings.Join(known, ", "), "none")),
				source.Suggest(name, known))
		}
	}
	return sides, nil
}

func (c *DiffCmd) read(a *app.App, version, environment string) (*diff.Side, error) {
	if c.Git {
		return gitrev.Read(a.Ctx, version, c.Path, environment, a.Now())
	}
	options := inventory.Options{Stream: a.Files.Read}
	dir, err := record.OpenIfMade(c.Dir)
	if err == nil && dir != nil {
		options.Provisioned, err = dir.JWTs()
	}
	if err != nil {
		return nil, err
	}
	side := diff.Read(options, version, environment, a.Now())
	if side.Empty() && side.Environments == nil && version == c.After { // an empty new version is more likely a wrong path than a removal of all access
		side.Unknown = append(side.Unknown, show.Name(version)+" holds nothing to compare")
	}
	return side, nil
}
