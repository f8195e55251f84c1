package cotalcmd

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// offeredCommand is a command in the JSON form of an endpoint's list.
type offeredCommand struct {
	ep.Declaration
	Granted bool            `json:"granted"`
	Input   json.RawMessage `json:"input"`
	Output  json.RawMessage `json:"output"`
}

// list prints the commands that the endpoint declares and shows to this caller.
func (c *CallCmd) list(a *app.App, e *cotal.Endpoint) error {
	offered := []offeredCommand{}
	table := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	for _, name := range e.Contract.Names() {
		command := e.Contract.Commands[name]
		if command.Cluster == "" || e.Descriptor.Commands != nil && !slices.Contains(e.Descriptor.Commands, name) {
			continue
		}
		o := offeredCommand{command.Declaration, e.Granted(name), command.Input.Document, command.Output.Document}
		o.Effect = e.Effect(name)
		offered = append(offered, o)
	}
	if c.JSON() {
		return app.WriteJSON(a.Stdout, map[string]any{"schema": "cotalctl/commands/v1", "endpoint": e.Name, "commands": offered})
	}
	fmt.Fprintln(table, "COMMAND\tKIND\tEFFECT\tTARGET\tGRANTED\tARGUMENTS")
	for _, o := range offered {
		kind, arguments := o.Class, app.ResultText(o.Input)
		if o.Action {
			kind = "action"
		} else if o.Pool != "" {
			kind = "pool " + o.Pool
		}
		if arguments == "{}" {
			arguments = "any"
		} else if len(arguments) > 100 {
			arguments = ep.Cut(arguments, 99) + "…"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\n", o.Name, kind, o.Effect, modesOf(e.Contract.Commands[o.Name]),
			map[bool]string{true: "yes", false: "no"}[o.Granted], arguments)
	}
	return table.Flush()
}

func modesOf(c *ep.Command) string {
	if !c.Targeted {
		return "-"
	}
	return strings.ReplaceAll(strings.Trim(fmt.Sprint(c.Modes), "[]"), " ", ",")
}

// printGathered prints the results of call --all. It fails unless every expected instance returned a result.
func (c *CallCmd) printGathered(a *app.App, g *cotal.Gathered, unsure error) error {
	if c.JSON() {
		for _, list := range []*[]cotal.Answer{&g.Answers, &g.Unexpected, &g.Duplicate, &g.Late} {
			*list = append([]cotal.Answer{}, *list...)
		}
		g.Missing, g.Churned = append([]ep.Incarnation{}, g.Missing...), append([]ep.Incarnation{}, g.Churned...)
		_ = app.WriteJSON(a.Stdout, called{Schema: calledSchema, Gathered: g}) // output.complete reports a failed write
	}
	note := func(by ep.Incarnation, text string) {
		fmt.Fprintf(a.Stderr, "cotalctl: %s: %s\n", by.Instance, textfmt.Escape(text))
	}
	results := 0
	for _, answer := range g.Answers {
		if answer.Error != nil {
			note(answer.By, clientError(answer.Error).Error())
		} else if results++; !c.JSON() {
			fmt.Fprintln(a.Stdout, answer.By.Instance, app.ResultText(answer.Data))
		}
	}
	for _, by := range g.Missing {
		note(by, "missing")
	}
	for _, by := range g.Churned {
		note(by, "restarted meanwhile")
	}
	for i, strays := range [][]cotal.Answer{g.Unexpected, g.Duplicate, g.Late} {
		for _, answer := range strays {
			note(answer.By, []string{"an unexpected", "a duplicate", "a late"}[i]+" answer")
		}
	}
	if expected := len(g.Answers) + len(g.Missing) + len(g.Churned); unsure == nil && results < expected {
		return exit.Failed(fmt.Errorf("%d of %d instances returned a result", results, expected), "")
	}
	return clientError(unsure)
}
