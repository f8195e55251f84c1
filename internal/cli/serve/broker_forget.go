package serve

import (
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/nats/census"
	"github.com/cotalctl/cotalctl/internal/nats/census/servermemory"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

type brokerForgetCmd struct {
	Name      string `arg:"" help:"Name or address of a server, or name of a cluster."`
	OwnLogins bool   `help:"It is a leaf node with logins of its own, and stays. The name may have a *."`
	flags.DirFlag
}

func (brokerForgetCmd) Help() string {
	return app.ExamplesInSpace("cotalctl broker forget west") + "\n\n" +
		"Commands that change accounts exit with 3 while a server is away that would not catch up, such as another region or a leaf node. " +
		"Afterwards they no longer miss it. If it returns, it has the accounts as they were: name it with --server once."
}

func (c *brokerForgetCmd) Run(a *app.App) error {
	return c.Use(a, flags.Need{Access: state.Edits}, c.run)
}

func (c *brokerForgetCmd) run(a *app.App) error {
	removed, err := space.Forget(a.Env(), c.Dir, c.Name, c.OwnLogins)
	if err != nil {
		return err
	}
	if c.OwnLogins {
		app.PrintLines(a.Stdout, fmt.Sprintf("leaf nodes called %q count as having logins of their own; broker forget without the flag ends that", c.Name))
		return nil
	}
	if len(removed) == 0 {
		app.PrintLines(a.Stdout, fmt.Sprintf("no server on record is called %q; a cluster of that name is no longer missed", connect.Redacted(c.Name)),
			"a server that catches up by itself is not on record: state how many are left with --servers; "+census.OnlyIfOff)
		if addresses := space.RecordedAddresses(c.Dir); addresses != "" {
			app.PrintLines(a.Stderr, "cotalctl: note: these addresses stay on record, so forget each that is gone: "+addresses)
		}
		return nil
	}
	app.PrintLines(a.Stdout, "forgot "+strings.Join(removed, ", "))
	for url := range strings.SplitSeq(a.Work.RememberedURLs(), ",") {
		if slices.Contains(removed, "address "+servermemory.Address(url)) {
			app.PrintLines(a.Stderr, "cotalctl: warning: a command without --server still goes to "+url+", and puts it back on record; "+
				"give the next one --server and --remember")
		}
	}
	return nil
}
