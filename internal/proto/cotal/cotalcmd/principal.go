package cotalcmd

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"

	"github.com/cotalctl/cotalctl/compile"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/record"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/plane/api"
	"github.com/cotalctl/cotalctl/wire/ep"
)

type PrincipalCmd struct {
	Activate PrincipalActivateCmd `cmd:"" next:"agent,say,call" help:"Admit an agent or a person to the space."`
	Takeover principalTakeoverCmd `cmd:"" next:"agent,principal show" help:"Revoke all credentials of a principal and disconnect it, but keep its messages."`
	Grant    principalGrantCmd    `cmd:"" next:"agent,principal show" help:"Change the channels and endpoints of a principal, and keep its messages."`
	Retire   PrincipalRetireCmd   `cmd:"" next:"principal show,principal activate" help:"Remove a principal permanently, and free its name."`
	Show     principalShowCmd     `cmd:"" next:"principal takeover,principal retire" help:"Show the state of one principal, or of all."`
	Token    principalTokenCmd    `cmd:"" next:"handle redeem,login list" help:"Exchange an OIDC token or an agent's secret for a login token."`
}

// PrincipalFlags name a principal of a space.
type PrincipalFlags struct {
	Name    string `arg:"" help:"ACTOR, or OWNER.ACTOR."`
	Subject string `help:"The person who owns it: the sub of their tokens at the plane's OIDC issuer." placeholder:"SUB"`
	PlaneFlags
}

// Who returns the principal that the flags name.
func (f PrincipalFlags) Who() api.Who { return api.Who{Name: f.Name, Subject: f.Subject} }

type PrincipalActivateCmd struct {
	PrincipalFlags
	GrantFlags
	Reads string   `help:"With mediated, it reads only through the services and has no JetStream permission. Default: direct." placeholder:"direct|mediated"`
	View  []string `help:"With --subject: a further profile that the person may log in with, such as observer or admin." placeholder:"NAME"`
	IssueFlags
	flags.ParamFlags
}

func (PrincipalActivateCmd) Help() string {
	return app.Examples("cotalctl principal activate alice --channel team.backend -o alice.creds") + "\n\n" +
		"Run it again for a new credential; the grants may then be left out. cotalctl principal grant changes them. " +
		"--set and -f give other parameters of the profile agent. See cotalctl explain plane."
}

func (c *PrincipalActivateCmd) Run(a *app.App) error {
	operation, err := c.Operation(c.Who())
	if err != nil {
		return err
	}
	c.Await(a)
	s, err := servicehandle.Open(a.Env(), space.Request{Dir: c.Dir, Name: c.Space})
	if err != nil {
		return err
	}
	in, err := c.Activation(operation, s.Contract, s.Name, c.Given(a))
	if err != nil {
		return err
	}
	out, err := askPlane(a, c.PlaneFlags, api.Activate, in)
	if err != nil {
		return err
	}
	printOutcome(a, out, "active")
	if out.Changed && len(out.Principal.Params) == 0 {
		fmt.Fprintln(a.Stderr, "cotalctl: note: it has no channel; to give it one, run cotalctl principal grant with --channel")
	}
	return c.storeAgent(a, out, c.Subject)
}

// Activation returns what the flags ask the plane to activate.
func (c *PrincipalActivateCmd) Activation(o api.Operation, ct *contract.Contract, name string, p record.Params) (none api.Activation, err error) {
	agent, err := record.FindProfile(ct, "agent")
	if err != nil {
		return none, err
	}
	in, err := p.Input(agent, name)
	if err != nil {
		return none, err
	}
	delete(in.Values, compile.SpaceParam)
	if c.Reads != "" {
		in.Values["reads"] = c.Reads
	}
	calls, err := c.grant(in.Values)
	return api.Activation{Operation: o, Grants: api.Grants{Params: in.Values, Views: c.View}, Calls: calls}, err
}

func printOutcome(a *app.App, out api.Outcome, state string) {
	if !out.Changed {
		state = "already " + state
	}
	p := out.Principal
	fmt.Fprintf(a.Stdout, "%s is %s: lifecycle %s, epoch %d\n", p.Principal, state, p.UID, p.Epoch)
}

type uidFlag struct {
	UID string `name:"uid" help:"Refuse unless this is the principal's current lifecycle." placeholder:"UID"`
}

type principalTakeoverCmd struct {
	PrincipalFlags
	uidFlag
	epochFlag
	Op string `help:"Name of this takeover, for scripts that retry: the same name is the same takeover." placeholder:"NAME"`
	IssueFlags
}

func (principalTakeoverCmd) Help() string {
	return app.Examples("cotalctl principal takeover alice -o alice.creds") + "\n\n" +
		"Use it after a leak, or when an agent moves. The command returns once no server has a connection of the principal. " +
		"If a takeover is unfinished, this finishes it."
}

func (c *principalTakeoverCmd) Run(a *app.App) error {
	operation, err := c.Operation(c.Who())
	if err != nil {
		return err
	}
	operation.ID, operation.UID, operation.Epoch = c.Op, c.UID, c.Epoch
	out, err := askPlane(a, c.PlaneFlags, api.Takeover, operation)
	if err != nil {
		return c.perhapsForgotten(a, err)
	}
	printOutcome(a, out, "taken over")
	return cmp.Or(c.storeAgent(a, out, c.Subject), c.CheckGap(a, out.Principal.Principal))
}

type PrincipalRetireCmd struct {
	PrincipalFlags
	uidFlag
	Purge bool `help:"Also cancel the work that it has submitted, and delete its waiting tasks and the direct messages from and to it."`
}

func (PrincipalRetireCmd) Help() string {
	return app.Examples("cotalctl principal retire alice") + "\n\n" +
		"The command returns once no server has a connection of the principal. A later principal of the same name inherits nothing."
}

func (c *PrincipalRetireCmd) Run(a *app.App) error {
	out, err := askPlane(a, c.PlaneFlags, api.Retire, api.Operation{Who: c.Who(), UID: c.UID})
	if err != nil {
		return c.perhapsForgotten(a, err)
	}
	printOutcome(a, out, "retired")
	c.nameSpawned(a, out.Principal)
	return cmp.Or(c.purge(a, out.Principal), c.CheckGap(a, out.Principal.Principal))
}

// purge removes what a retired principal has left in the queues.
func (c *PrincipalRetireCmd) purge(a *app.App, retired api.Principal) error {
	if !c.Purge {
		return nil
	}
	purged, err := askPlane(a, c.PlaneFlags, api.Purge, api.Operation{Who: api.Who{Name: retired.Principal}, UID: retired.UID})
	if err != nil {
		return err
	}
	fmt.Fprintf(a.Stdout, "deleted %s and %s, and cancelled %s\n", textfmt.Count(purged.Direct, "direct message"),
		textfmt.Count(purged.Tasks, "task"), textfmt.Count(purged.Submissions, "submission"))
	if purged.Begun > 0 {
		fmt.Fprintf(a.Stdout, "%s had begun, and may still finish; a running action is told to stop within 10 s\n", textfmt.Count(purged.Begun, "submission"))
	}
	if purged.Unreadable > 0 {
		fmt.Fprintf(a.Stdout, "kept %s for an invalid role, which nobody can read or delete\n", textfmt.Count(purged.Unreadable, "task"))
	}
	if purged.TasksLeft > 0 {
		return exit.Failed(fmt.Errorf("%s could not be deleted: a holder has taken it, or too many others are ahead of it",
			textfmt.Count(purged.TasksLeft, "task")), "run this again when the role has worked on")
	}
	return nil
}

// nameSpawned names the agents that a retired lifecycle has spawned. They are principals of their own, and go on running.
func (c *PrincipalRetireCmd) nameSpawned(a *app.App, retired api.Principal) {
	all, err := askPlane(a, c.PlaneFlags, api.Show, api.Who{})
	if err != nil {
		fmt.Fprintln(a.Stderr, "cotalctl: warning: agents that it has spawned may go on running; cotalctl status shows them")
	}
	var names []string
	for _, p := range all {
		if p.State != "retired" && p.Spawner == (ep.Caller{ID: retired.Principal, UID: retired.UID}) {
			names = append(names, p.Principal)
		}
	}
	if len(names) > 0 {
		fmt.Fprintf(a.Stderr, "cotalctl: warning: the agents that it has spawned go on running, until you retire them too: %s\n", strings.Join(names, ", "))
	}
}

type principalShowCmd struct {
	Name string `arg:"" optional:"" help:"ACTOR, or OWNER.ACTOR. Default: all."`
	PlaneFlags
	flags.OutputFlag
}

func (principalShowCmd) Help() string { return app.Examples("cotalctl principal show alice") }

func (c *principalShowCmd) Run(a *app.App) error {
	list, err := askPlane(a, c.PlaneFlags, api.Show, api.Who{Name: c.Name})
	if err != nil {
		return err
	}
	if c.JSON() {
		return app.WriteJSON(a.Stdout, struct {
			Schema     string          `json:"schema"`
			Principals []api.Principal `json:"principals"`
		}{"cotalctl/principals/v1", list})
	}
	table := tabwriter.NewWriter(a.Stdout, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "PRINCIPAL\tSTATE\tLIFECYCLE\tEPOCH\tREADS\tPOSTS")
	for _, p := range list {
		if p.Pending != "" {
			p.State = p.Pending + " unfinished"
		} else if p.Revoked {
			p.State += ", login revoked"
		}
		fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%s\t%s\n", p.Principal, p.State, p.UID, p.Epoch,
			channelCell(p.Params["allowSubscribe"]), channelCell(p.Params["allowPublish"]))
	}
	return table.Flush()
}

func channelCell(value any) string {
	items, _ := value.([]any)
	var names []string
	for _, item := range items {
		names = append(names, fmt.Sprint(item))
	}
	return cmp.Or(strings.Join(names, ","), "-")
}
