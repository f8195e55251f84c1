package cotalcmd

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/show"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/endpointfile"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

type EndpointCmd struct {
	Add      EndpointAddCmd      `cmd:"" next:"serve,call" help:"Register an endpoint, or a further instance of it, and write its credential file."`
	Show     endpointShowCmd     `cmd:"" next:"call,endpoint takeover" help:"Show one endpoint, or all, with commands and instances."`
	Takeover endpointTakeoverCmd `cmd:"" next:"serve" help:"Revoke all credentials of an instance, disconnect it, and begin its next epoch."`
	Remove   endpointRemoveCmd   `cmd:"" next:"endpoint show" help:"Permanently remove one instance of an endpoint, or all of them."`
	Transfer endpointTransferCmd `cmd:"" next:"endpoint add" help:"Give a domain, such as com.acme, to another owner."`
}

// instanceFileFlags say whether an instance gets a credential file.
type instanceFileFlags struct {
	Out string             `short:"o" help:"Write the instance's credential file." placeholder:"FILE"`
	TTL flags.LifetimeFlag `help:"Lifetime of that file, such as 12h. Default: the profile's, 24h." placeholder:"DURATION"`

	SecretOut string `help:"Write the secret with which cotalctl serve fetches its own files." placeholder:"FILE"`
	Invite    string `help:"Write an invitation: that secret in one line with the plane's address and certificate." placeholder:"FILE"`
}

func (f instanceFileFlags) Issue() IssueFlags { return IssueFlags(f) }

type EndpointAddCmd struct {
	Endpoint     string   `arg:"" optional:"" help:"Name below a domain, such as com.acme.dice."`
	Commands     []string `arg:"" optional:"" help:"Commands that answer at once. Default: as the endpoint is registered."`
	Action       []string `help:"Command that runs long, with progress and a result; repeatable." placeholder:"NAME"`
	Pool         []string `help:"Command whose work waits in a pool of its name for a worker; repeatable." placeholder:"NAME"`
	File         string   `short:"f" help:"Endpoint file, in place of the name and the commands; - is standard input." placeholder:"FILE"`
	Instance     string   `help:"Name or id of the instance; a new name adds one. Default: main." placeholder:"NAME"`
	Owner        string   `help:"Owner token, or the name of an agent. Default: the domain's owner." placeholder:"NAME"`
	ReviseTraits []string `help:"Command whose guard or price this contract may remove or change; repeatable." placeholder:"COMMAND"`
	Runs         bool     `help:"Let the instance drive the endpoint's workflow runs. It can then read all records of the space."`
	GrantFlags
	instanceFileFlags
	PlaneFlags
}

func (EndpointAddCmd) Help() string {
	return app.Examples("cotalctl endpoint add com.acme.dice roll -o dice.creds") + "\n\n" +
		"Run it again for a new file. A changed contract revokes the credential files of all instances. " +
		"--call, --channel and --read are for the instance's own agent. See cotalctl explain cotal/endpoints."
}

func (c *EndpointAddCmd) definition(a *app.App) (def ep.Definition, err error) {
	switch {
	case c.File != "" && len(c.Commands)+len(c.Action)+len(c.Pool) > 0:
		return def, exit.Usage(errors.New("commands are given both by -f and on the command line"), "use only one of the two")
	case c.File != "":
		if def, err = endpointfile.ReadDefinition(a.Files, c.File); err == nil && c.Endpoint != "" && c.Endpoint != def.Endpoint {
			err = exit.Usage(fmt.Errorf("the file defines %s, not %.80q", def.Endpoint, c.Endpoint), "leave the name out")
		}
		return def, err
	case c.Endpoint == "":
		return def, exit.Usage(errors.New("the endpoint is missing"), "give its name and its commands, or -f FILE")
	}
	def.Endpoint = c.Endpoint
	add := func(d ep.Declaration) { def.Commands = append(def.Commands, ep.CommandDefinition{Declaration: d}) }
	for _, name := range c.Commands {
		add(ep.Declaration{Name: name})
	}
	for _, name := range c.Action {
		add(ep.Declaration{Name: name, Action: true})
	}
	for _, name := range c.Pool {
		add(ep.Declaration{Name: name, Pool: name})
	}
	if len(def.Commands) > 0 && strings.Contains(def.Endpoint, ".") { // for a name without a dot, the plane gives the better error
		if _, _, err := def.Build(); err != nil {
			return def, exit.Usage(errors.New(strings.TrimPrefix(err.Error(), string(ep.ContractInvalid)+": ")), "")
		}
	}
	return def, nil
}

// Registration returns what the flags ask the plane to register.
func (c *EndpointAddCmd) Registration(a *app.App) (in api.Registration, err error) {
	in = api.Registration{Instance: c.Instance, Owner: c.Owner, Params: map[string]any{}, Creds: c.Out != "", TTL: time.Duration(c.TTL)}
	in.Revise, in.Secret, in.Runs = c.ReviseTraits, c.SecretOut+c.Invite != "", c.Runs
	if in.Definition, err = c.definition(a); err == nil {
		in.Calls, err = c.grant(in.Params)
	}
	return in, err
}

func (c *EndpointAddCmd) Run(a *app.App) error {
	in, err := c.Registration(a)
	if err != nil {
		return err
	}
	if _, err := c.Issue().Operation(api.Who{}); err != nil {
		return err
	}
	out, err := askPlane(a, c.PlaneFlags, api.AddEndpoint, in)
	if err != nil {
		return err
	}
	printInstance(a, out.Outcome, "registered")
	for _, other := range out.Others {
		fmt.Fprintf(a.Stderr, "cotalctl: note: instance %s needs a new file: cotalctl endpoint add %s --instance %[1]s -o FILE\n",
			other, in.Definition.Endpoint)
	}
	return c.store(a, out.Outcome)
}

func printInstance(a *app.App, out api.Outcome, state string) {
	if !out.Changed {
		state = "already " + state
	}
	_, id, _ := strings.Cut(out.Principal.Principal, ".")
	fmt.Fprintf(a.Stdout, "%s is %s: instance %s, epoch %d\n", out.Principal.Endpoint, state, id, out.Principal.Epoch)
}

func (f instanceFileFlags) store(a *app.App, out api.Outcome) error {
	if _, id, _ := strings.Cut(out.Principal.Principal, "."); f.Out+f.SecretOut+f.Invite == "" && out.Changed {
		a.Next("unless the manager starts it, it needs a file: cotalctl endpoint add %s --instance %s -o FILE", out.Principal.Endpoint, id)
	}
	if err := f.Issue().Store(a, out); err != nil || f.Out+f.SecretOut+f.Invite == "" {
		return err
	}
	a.Next("cotalctl serve %s -- PROGRAM", f.Issue().credsArgs(out, show.Arg))
	return nil
}

type endpointTakeoverCmd struct {
	Endpoint string `arg:"" help:"Name of the endpoint."`
	Instance string `help:"Name or id of the instance. Default: the only one." placeholder:"NAME"`
	epochFlag
	instanceFileFlags
	PlaneFlags
}

func (endpointTakeoverCmd) Help() string {
	return app.Examples("cotalctl endpoint takeover com.acme.dice -o dice.creds") + "\n\n" +
		"Use it after a leak, or when an instance hangs or moves. The command returns once no server has a connection of the instance. " +
		"If a takeover is unfinished, this finishes it."
}

func (c *endpointTakeoverCmd) Run(a *app.App) error {
	o, err := c.Issue().Operation(api.Who{})
	if err != nil {
		return err
	}
	out, err := askPlane(a, c.PlaneFlags, api.TakeoverInstance,
		api.InstanceOperation{InstanceName: api.InstanceName{Endpoint: c.Endpoint, Instance: c.Instance}, Epoch: c.Epoch, Creds: o.Creds,
			Secret: o.Secret, TTL: o.TTL})
	if err != nil {
		return err
	}
	printInstance(a, out, "taken over")
	return cmp.Or(c.store(a, out), c.CheckGap(a, c.Endpoint))
}

type endpointRemoveCmd struct {
	Endpoint string `arg:"" help:"Name of the endpoint."`
	Instance string `help:"Name or id of the instance. Default: all." placeholder:"NAME"`
	PlaneFlags
}

func (endpointRemoveCmd) Help() string {
	return app.Examples("cotalctl endpoint remove com.acme.dice") + "\n\n" +
		"The command returns once no server has a connection of the instances. The contract and accepted work stay, for a later instance."
}

func (c *endpointRemoveCmd) Run(a *app.App) error {
	names, err := askPlane(a, c.PlaneFlags, api.RemoveEndpoint, api.InstanceName{Endpoint: c.Endpoint, Instance: c.Instance})
	if err != nil {
		return err
	} else if len(names) == 0 {
		fmt.Fprintf(a.Stdout, "%s has no instance\n", c.Endpoint)
	}
	for _, name := range names {
		fmt.Fprintf(a.Stdout, "instance %s of %s is removed\n", name, c.Endpoint)
	}
	return c.CheckGap(a, c.Endpoint)
}

type endpointTransferCmd struct {
	Domain string `arg:"" help:"The first two labels of the names."`
	Owner  string `arg:"" help:"Owner token, or the name of an agent."`
	PlaneFlags
}

func (endpointTransferCmd) Help() string {
	return app.Examples("cotalctl endpoint transfer org.example bob") + "\n\nRemove the instances of the former owner first."
}

func (c *endpointTransferCmd) Run(a *app.App) error {
	out, err := askPlane(a, c.PlaneFlags, api.TransferDomain, api.Transfer{Domain: c.Domain, Owner: c.Owner})
	if err == nil {
		fmt.Fprintf(a.Stdout, "%s %s to %s\n", c.Domain, map[bool]string{true: "belongs", false: "already belongs"}[out.Changed], out.Owner)
	}
	return err
}

type endpointShowCmd struct {
	Endpoint string `arg:"" optional:"" help:"Name of the endpoint. Default: all."`
	PlaneFlags
	flags.OutputFlag
}

func (endpointShowCmd) Help() string { return app.Examples("cotalctl endpoint show") }

func (c *endpointShowCmd) Run(a *app.App) error {
	list, err := askPlane(a, c.PlaneFlags, api.ShowEndpoints, api.InstanceName{Endpoint: c.Endpoint})
	if err != nil {
		return err
	}
	if c.JSON() {
		return app.WriteJSON(a.Stdout, struct {
			Schema    string         `json:"schema"`
			Endpoints []api.Endpoint `json:"endpoints"`
		}{"cotalctl/endpoints/v1", list})
	}
	table := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ENDPOINT\tINSTANCE\tID\tEPOCH\tSTATE\tCOMMANDS")
	for _, e := range list {
		var commands []string
		for _, command := range e.Commands {
			commands = append(commands, command.Name)
		}
		if len(e.Instances) == 0 {
			fmt.Fprintf(table, "%s\t-\t-\t-\t%s\t%s\n", e.Endpoint, instanceState(e, api.Instance{State: "no instance"}), strings.Join(commands, ","))
		}
		for _, i := range e.Instances {
			fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%s\t%s\n", e.Endpoint, i.Name, i.ID, i.Epoch, instanceState(e, i), strings.Join(commands, ","))
		}
	}
	return table.Flush()
}

func instanceState(e api.Endpoint, i api.Instance) string {
	if e.Pending {
		return "registration unfinished"
	} else if i.Pending != "" {
		return i.Pending + " unfinished"
	}
	return cmp.Or(strings.Trim(fmt.Sprintf("%.32q", i.State), `"`), "registered") // untrusted text from the instance
}
