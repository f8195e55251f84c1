package logincmd

import (
	"cmp"

	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/login/check"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

type calloutCheckCmd struct {
	flags.LoginsFlags
	flags.OutputFlag
}

func (calloutCheckCmd) Help() string {
	return app.Examples("cotalctl callout check logins.yaml") + "\n\n" +
		"It also finds rules that are never reached, and issuers that can claim the same principal. No issuer or server is contacted. " +
		"The exit code is 3 if there is an error."
}

func (c *calloutCheckCmd) Run(a *app.App) error {
	return c.Use(a, flags.Need{Access: state.Plans, Alone: flags.Keyless(), Paths: c.Files()}, c.run)
}

func (c *calloutCheckCmd) run(a *app.App) error {
	rules, err := c.Load(a)
	if err != nil {
		return err
	}
	report, err := check.Run(rules)
	if err != nil {
		return err
	}
	return cmp.Or(a.Print(c.JSON(), report, func() { report.Write(app.Escaped{To: a.Stdout}) }), app.FindingsIf(report.Errors > 0))
}
