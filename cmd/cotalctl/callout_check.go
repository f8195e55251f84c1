package main

import (
	"io"

	"github.com/cotalctl/cotalctl/internal/exit"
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
	return c.printVerdict(a, report, report.Errors == 0)
}

// printVerdict prints a result in the chosen format. It returns exit.ErrFindings unless passed is true.
func (o outputFlag) printVerdict(a *app, result interface{ Write(io.Writer) }, passed bool) error {
	if !o.json() {
		result.Write(a.stdout)
	} else if err := writeJSON(a.stdout, result); err != nil {
		return err
	}
	if !passed {
		return exit.ErrFindings
	}
	return nil
}
