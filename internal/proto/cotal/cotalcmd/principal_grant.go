package cotalcmd

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
)

type principalGrantCmd struct {
	PrincipalFlags
	uidFlag
	GrantFlags
	Drop []string `help:"Channel or endpoint to take away; repeatable." placeholder:"NAME"`
	Only bool     `help:"Take away all channels, endpoints and the role, except those that the other flags name."`
	IssueFlags
}

func (principalGrantCmd) Help() string {
	return app.Examples("cotalctl principal activate alice --channel team.backend", "cotalctl principal grant alice --channel team.ops -o alice.creds") +
		"\n\nThe principal keeps its messages and its secret. Its credential files end, because they carry the old grants. " +
		"An agent that runs with a secret connects again by itself."
}

func (c *principalGrantCmd) Run(a *app.App) (err error) {
	in := api.GrantChange{Params: map[string]any{}, Drop: c.Drop, Only: c.Only}
	if in.Operation, err = c.Operation(c.Who()); err != nil {
		return err
	}
	in.UID = c.UID
	if in.Calls, err = c.grant(in.Params); err != nil {
		return err
	}
	if len(in.Params)+len(in.Calls)+len(in.Drop) == 0 && !in.Only {
		return exit.Usage(errors.New("there is nothing to change"), "add --channel, --read, --call, --role, --drop or --only")
	}
	out, err := askPlane(a, c.PlaneFlags, api.Grant, in)
	if err != nil {
		return err
	}
	printOutcome(a, out, "granted")
	params := out.Principal.Params
	fmt.Fprintf(a.Stdout, "reads %s; posts to %s; calls %s\n", channelCell(params["allowSubscribe"]), channelCell(params["allowPublish"]),
		channelCell(calledEndpoints(params["capabilities"])))
	if c.Out+c.SecretOut+c.Invite == "" && out.Changed {
		a.Next("unless it has a secret or logs in by OIDC, it needs a new file: cotalctl principal activate %s -o FILE", out.Principal.Principal)
	} else if err := c.storeAgent(a, out, c.Subject); err != nil {
		return err
	}
	if len(c.Drop)+len(c.Read) == 0 && !c.Only && c.Role == "" {
		return nil
	}
	return c.CheckGap(a, out.Principal.Principal)
}

// calledEndpoints returns the names of the endpoints in a list of capabilities.
func calledEndpoints(capabilities any) (names []any) {
	list, _ := capabilities.([]any)
	for _, item := range list {
		if capability, _ := item.(map[string]any); !slices.Contains(names, any(fmt.Sprint(capability["endpoint"]))) {
			names = append(names, fmt.Sprint(capability["endpoint"]))
		}
	}
	return names
}
