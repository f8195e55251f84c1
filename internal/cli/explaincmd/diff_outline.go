package explaincmd

import (
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/tool/diff"
	"github.com/cotalctl/cotalctl/matrix"
)

// wantsOutline chooses the view. Two embedded contracts get the outline, because their access differs in too many lines to read.
func (c *DiffCmd) wantsOutline() bool {
	if c.View != "auto" {
		return c.View == "outline"
	}
	embedded := func(name string) bool {
		_, err := os.Stat(name)
		return err != nil && slices.Contains(matrix.EmbeddedNames(), name)
	}
	return !c.NoNewAccess && !c.NoLostAccess && !c.Git && c.Before != c.After && embedded(c.Before) && embedded(c.After)
}

func (c *DiffCmd) outline(a *app.App) error {
	if c.NoNewAccess {
		return exit.Usage(errors.New("--no-new-access needs --view access"), "an outline does not compare access")
	}
	if c.NoLostAccess {
		return exit.Usage(errors.New("--no-lost-access needs --view access"), "an outline does not compare access")
	}
	sides, err := c.readChosen(a)
	if err != nil {
		return err
	}
	var both [2]*contract.Contract
	for i, version := range []string{c.Before, c.After} {
		if both[i], err = sides[i].Contract(); err != nil {
			return exit.Failed(fmt.Errorf("%s: %w", version, err), "an outline takes one valid contract or policy for each version, and --env if that has environments")
		}
	}
	outline := diff.OutlineOf(both[0], both[1])
	switch c.Output {
	case "json":
		return app.WriteJSON(a.Stdout, outline)
	case "markdown":
		outline.WriteMarkdown(a.Stdout)
	default:
		outline.Write(a.Screen())
	}
	return nil
}
