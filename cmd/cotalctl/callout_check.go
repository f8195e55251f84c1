package main

import (
	"cmp"

	"github.com/cotalctl/cotalctl/internal/login/check"
)

type calloutCheckCmd struct {
	loginsFlags
	outputFlag
}

func (calloutCheckCmd) Help() string {
	return examples("cotalctl callout check logins.yaml") + "\n\n" +
		"It also finds rules that are never reached, and issuers that can claim the same principal. No issuer or server is contacted. " +
		"The exit code is 3 if there is an error."
}

func (c *calloutCheckCmd) Run(a *app) error {
	rules, err := c.load(a)
	if err != nil {
		return err
	}
	report, err := check.Run(rules)
	if err != nil {
		return err
	}
	return cmp.Or(a.print(c.json(), report, func() { report.Write(a.stdout) }), findingsIf(report.Errors > 0))
}
