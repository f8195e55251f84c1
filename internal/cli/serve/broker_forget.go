package serve

import (
	"fmt"
	"strings"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

type brokerForgetCmd struct {
	Name string `arg:"" help:"Name or address of a server, name of a cluster, or a pattern such as edge-* for leaf nodes."`
	flags.DirFlag
}

func (brokerForgetCmd) Help() string {
	return app.ExamplesInSpace("cotalctl broker forget west") + "\n\n" +
		"Commands that change accounts exit with 3 while a server is away that would not catch up, such as another region or a leaf node. " +
		"Afterwards they no longer miss it. If it returns, it has the accounts as they were: name it with --server once. " +
		"For a leaf node that was never asked, this says that it has logins of its own."
}

func (c *brokerForgetCmd) Run(a *app.App) error {
	return c.Use(a, flags.Need{Access: state.Edits}, c.run)
}

func (c *brokerForgetCmd) run(a *app.App) error {
	removed, err := space.Forget(a.Env(), c.Dir, c.Name)
	if err != nil {
		return err
	}
	if len(removed) == 0 {
		app.PrintLines(a.Stdout, fmt.Sprintf("no server on record is called %q; a cluster or leaf node of that name is no longer missed", connect.Redacted(c.Name)),
			"a server that catches up by itself is not on record: state how many are left with --servers")
		return nil
	}
	app.PrintLines(a.Stdout, "forgot "+strings.Join(removed, ", "))
	return nil
}
