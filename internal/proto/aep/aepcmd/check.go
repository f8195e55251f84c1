package aepcmd

import (
	"errors"
	"fmt"

	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/wire/aep/check"
)

type aepCheckCmd struct {
	flags.OutputFlag
	Files []string `arg:"" name:"file" help:"JSONL files, or folders with them; - is standard input."`
}

func (aepCheckCmd) Help() string {
	return "Checks each file separately: envelopes, payloads, capture levels, and the rules between events, such as their order. " +
		"Prints one line for each event that breaks a rule; with -o json, one JSON object a line. The exit code is 3 if any does.\n\n" +
		app.Examples("cotalctl aep emit --type session.started --session s1 --plan > s1.jsonl", "cotalctl aep check s1.jsonl")
}

// aepFinding is the JSON form of a line that breaks a rule.
type aepFinding struct {
	Schema string     `json:"schema"`
	File   string     `json:"file"`
	Line   int        `json:"line"`
	Rule   check.Rule `json:"rule"`
	Detail string     `json:"detail"`
}

func (c *aepCheckCmd) Run(a *app.App) error {
	files, err := jsonlFiles(c.Files)
	if err != nil {
		return err
	}
	lines, findings := 0, 0
	for _, file := range files {
		var stream check.Stream
		err := eachAEPLine(a, []string{file}, func(line aepLine) error {
			if lines++; line.err == nil {
				line.err = stream.Add(line.event)
			}
			if line.err == nil {
				return nil
			}
			findings++
			_, err := fmt.Fprintln(a.Stdout, c.finding(line))
			return err
		})
		if err != nil {
			return err
		}
	}
	fmt.Fprintf(a.Stderr, "cotalctl: lines checked: %d, findings: %d\n", lines, findings)
	return app.FindingsIf(findings > 0)
}

func (c *aepCheckCmd) finding(line aepLine) string {
	rule := check.Rule("envelope")
	if violation, ok := errors.AsType[*check.Violation](line.err); ok {
		rule = violation.Rule
	}
	if c.JSON() {
		return app.JSONLine(aepFinding{"cotalctl/aep-finding/v1", line.file, line.number, rule, line.err.Error()})
	}
	return textfmt.Clean(fmt.Sprintf("%s: %s: %v", line.place(), rule, line.err))
}
