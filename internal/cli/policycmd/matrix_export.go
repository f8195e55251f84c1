package policycmd

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/needs"
	"github.com/cotalctl/cotalctl/matrix"
	"github.com/cotalctl/cotalctl/spaces"
)

type matrixExportCmd struct {
	Dir      string `arg:"" type:"path" name:"path" help:"Directory to make, which must be empty or absent."`
	Contract string `help:"The built-in contract. Default: cotal-v0.5." placeholder:"NAME"`
	Release  string `help:"Write the version of an earlier release, such as 1.0.0, to merge from." placeholder:"VERSION"`
}

func (matrixExportCmd) Help() string {
	return app.Examples("cotalctl matrix export contract", "cotalctl audit --contract contract --base cotal-v0.5") +
		"\n\nThe copy has the profiles, the rules with their tests, and a schema for editors. See cotalctl explain contract-copy."
}

func (c *matrixExportCmd) Run(a *app.App) error {
	name := cmp.Or(c.Contract, spaces.DefaultContract)
	names := matrix.EmbeddedNames()
	if !slices.Contains(names, name) {
		return exit.Usage(fmt.Errorf("--contract must be one of %s, not %q", strings.Join(names, ", "), name), "")
	}
	if slices.Contains(names, filepath.Base(c.Dir)) {
		return exit.Usage(fmt.Errorf("the directory cannot be named %s, because --contract %[1]s means the built-in contract", filepath.Base(c.Dir)),
			"choose another name, such as contract")
	}
	if err := matrix.ExportRelease(name, cmp.Or(c.Release, needs.BuiltIn(name).Release), c.Dir); err != nil {
		return err
	}
	app.PrintLines(a.Stdout, show.Path(c.Dir)+": a copy of "+name)
	if c.Release == "" {
		a.Next("edit it, then run cotalctl audit --contract %s --base %s", show.Arg(c.Dir), name)
	}
	return nil
}
