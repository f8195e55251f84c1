package root

import (
	"reflect"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/batchcmd"
	"github.com/cotalctl/cotalctl/internal/cli/applycmd"
	"github.com/cotalctl/cotalctl/internal/cli/auditcmd"
	"github.com/cotalctl/cotalctl/internal/cli/cutovercmd"
	"github.com/cotalctl/cotalctl/internal/cli/doctorcmd"
	"github.com/cotalctl/cotalctl/internal/cli/explaincmd"
	"github.com/cotalctl/cotalctl/internal/cli/learncmd"
	"github.com/cotalctl/cotalctl/internal/cli/logincmd"
	"github.com/cotalctl/cotalctl/internal/cli/mintcmd"
	"github.com/cotalctl/cotalctl/internal/cli/policycmd"
	"github.com/cotalctl/cotalctl/internal/cli/probecmd"
	"github.com/cotalctl/cotalctl/internal/cli/serve"
	"github.com/cotalctl/cotalctl/internal/cli/spacecmd"
	"github.com/cotalctl/cotalctl/internal/cli/statecmd"
	"github.com/cotalctl/cotalctl/internal/proto/aep/aepcmd"
	"github.com/cotalctl/cotalctl/internal/proto/cbqs/cbqscmd"
	"github.com/cotalctl/cotalctl/internal/proto/cotal/cotalcmd"
)

// cli lists the commands. Each is in a file named after it. The help and the manual page are made from the struct tags:
//
//   - group is the heading under which cotalctl --help lists the command.
//   - brief is the command's short description in that list. A group without descriptions is shown as a line or two of names.
//   - next, on every command that runs, lists the commands that the end of its help suggests.
//   - everyday lists the flags that its help shows first. Without this tag, [everyday] picks them.
type cli struct {
	Matrix    policycmd.MatrixCmd   `cmd:"" group:"Provision, check, mint" brief:"check or show a contract" help:"Check a policy or contract, or show its rows."`
	Provision spacecmd.ProvisionCmd `cmd:"" group:"Provision, check, mint" brief:"create accounts and streams" help:"Create or verify a space, or what one principal or endpoint owns in it."`
	Audit     auditcmd.AuditCmd     `cmd:"" group:"Provision, check, mint" brief:"find dangerous permissions" next:"explain,who-can,report" everyday:"contract,verbose,output,fail-on,baseline,base" help:"Find what a policy, contract, credential or server configuration allows and should not."`
	Broker    serve.BrokerCmd       `cmd:"" group:"Provision, check, mint" brief:"run or configure a server" help:"Run a broker on a space directory, or print its configuration."`
	Doctor    doctorcmd.DoctorCmd   `cmd:"" group:"Provision, check, mint" brief:"check running servers" next:"explain,broker config" everyday:"server,creds,contract,servers,verbose,output" help:"Check that running servers can enforce a policy or contract."`
	Mint      mintcmd.MintCmd       `cmd:"" group:"Provision, check, mint" brief:"make a credential" next:"explain,revoke" everyday:"out,set,ttl,server,space,dir" help:"Make a credential for a profile of a policy or contract."`
	Fixtures  policycmd.FixturesCmd `cmd:"" group:"Provision, check, mint" brief:"verify sample credentials" help:"Verify or write the sample credentials of a contract, which are reproducible to the byte."`

	Revoke  mintcmd.RevokeCmd   `cmd:"" group:"Manage users and spaces" brief:"revoke a user's credentials" next:"users,mint" help:"Revoke the credentials of a user, and disconnect it."`
	Callout logincmd.CalloutCmd `cmd:"" group:"Manage users and spaces" brief:"log in by token or cert" help:"Let clients log in with an OIDC token, a service account, a certificate or a static token."`
	Login   logincmd.LoginCmd   `cmd:"" group:"Manage users and spaces" brief:"list or revoke such logins" help:"List the logins through a callout, revoke one, or audit them."`
	Batch   batchcmd.BatchCmd   `cmd:"" group:"Manage users and spaces" brief:"mint or revoke in bulk" next:"audit,principal show" help:"Make many spaces, principals, endpoints, credentials and revocations from JSON lines."`
	Rotate  mintcmd.RotateCmd   `cmd:"" group:"Manage users and spaces" brief:"replace signing keys" help:"Replace the signing key of a space, of the system account or of the operator."`
	Space   spacecmd.SpaceCmd   `cmd:"" group:"Manage users and spaces" brief:"back up, restore or move" help:"Back up a space, restore it, or move it to another broker."`
	State   statecmd.StateCmd   `cmd:"" group:"Manage users and spaces" brief:"share the keys in a team" help:"Share the keys and records with a team and its jobs, as one encrypted object."`

	Init    policycmd.InitCmd    `cmd:"" group:"State a policy" brief:"write a first policy" next:"matrix check,apply,learn" everyday:"from,extends" help:"Write a policy file to start from, or a contract directory."`
	Learn   learncmd.LearnCmd    `cmd:"" group:"State a policy" brief:"add what a program needs" next:"diff,apply" everyday:"profile,policy,server,coarse,check,yes" help:"Watch a program, or read a server's log, and write the policy lines that it needs."`
	Apply   applycmd.ApplyCmd    `cmd:"" group:"State a policy" brief:"apply a policy" next:"mint,broker run,audit" everyday:"plan,yes,server,env,conf,nsc,dir" help:"Apply a policy file, after showing the plan and asking for confirmation."`
	Probe   probecmd.ProbeCmd    `cmd:"" group:"State a policy" brief:"test it on a real broker" next:"apply,explain" everyday:"all,contract,verbose,live,output" help:"Try what profiles may and may not do on a real broker, and compare with the prediction."`
	Compile policycmd.CompileCmd `cmd:"" group:"State a policy" brief:"list a profile's permissions" next:"mint,probe" everyday:"set,contract,output" help:"Print the permissions of a profile, each with the rows that grant it."`

	Explain explaincmd.ExplainCmd `cmd:"" group:"See what is allowed" brief:"explain an error or a call" next:"learn,apply" everyday:"creds,tried,contract,output" help:"Explain an error, what a call needs, a credential, a rule or a page of the documentation."`
	WhoCan  explaincmd.WhoCanCmd  `cmd:"" group:"See what is allowed" brief:"list who may use a subject" next:"explain,revoke" everyday:"contract,verbose,at,output" help:"List who can publish or subscribe to a subject, or read or write a stream or bucket."`
	Users   explaincmd.UsersCmd   `cmd:"" group:"See what is allowed" brief:"list users and their expiry" next:"audit,mint,revoke" everyday:"expires-within,contract,output" help:"List users with their expiry, what they write and read, and their worst finding."`
	Diff    explaincmd.DiffCmd    `cmd:"" group:"See what is allowed" brief:"compare two versions" next:"apply,audit" help:"Show what access is gained and lost between two versions."`
	Report  explaincmd.ReportCmd  `cmd:"" group:"See what is allowed" brief:"write it as one HTML page" next:"audit,diff" everyday:"out,contract,since,title" help:"Write one HTML page that shows who may do what, to share with reviewers."`

	Deprovision spacecmd.DeprovisionCmd `cmd:"" group:"Wire contracts" help:"Remove what one principal or endpoint owns in a space."`
	Cutover     cutovercmd.CutoverCmd   `cmd:"" group:"Wire contracts" help:"Move from an old contract to its successor, and check what old credentials still reach."`
	AEP         aepcmd.AEPCmd           `cmd:"" group:"Wire contracts" help:"Keep the events of agents, and answer their prompts from a page (AEP 0.1)."`
	CBQS        cbqscmd.CBQSCmd         `cmd:"" group:"Wire contracts" help:"Run and use a queue whose provider signs for what it stored (CBQS v2)."`

	Up        cotalcmd.UpCmd        `cmd:"" group:"Cotal" next:"endpoint add,principal activate" help:"Run a whole Cotal space in one process, to try things."`
	Principal cotalcmd.PrincipalCmd `cmd:"" group:"Cotal" help:"Activate, take over, retire or show the agents and people of a space that has a plane."`
	Endpoint  cotalcmd.EndpointCmd  `cmd:"" group:"Cotal" help:"Register, show, take over or remove the endpoints of a space that has a plane."`
	Serve     cotalcmd.ServeCmd     `cmd:"" group:"Cotal" next:"call" help:"Let a program in any language answer the calls of an endpoint."`
	Call      cotalcmd.CallCmd      `cmd:"" group:"Cotal" next:"serve,endpoint show" help:"Call a command of an endpoint, or list its commands."`
	Agent     cotalcmd.AgentCmd     `cmd:"" group:"Cotal" next:"say,history" help:"Take part in a space: print the messages that arrive, and send the lines that are typed."`
	MCP       cotalcmd.MCPCmd       `cmd:"" group:"Cotal" next:"principal activate,agent" help:"Let a coding agent such as Claude Code or Codex take part in a space."`
	Say       cotalcmd.SayCmd       `cmd:"" group:"Cotal" next:"history,agent" help:"Send one message to a channel, a peer or a role."`
	History   cotalcmd.HistoryCmd   `cmd:"" group:"Cotal" next:"agent,say" help:"Print the stored messages of a channel."`
	Channel   cotalcmd.ChannelCmd   `cmd:"" group:"Cotal" next:"agent,history" help:"List the channels that have settings, or change those of one."`
	Status    cotalcmd.StatusCmd    `cmd:"" group:"Cotal" next:"principal show,endpoint show" help:"Show the health of a space, who is online, and what runs."`
	Plane     cotalcmd.PlaneCmd     `cmd:"" group:"Cotal" help:"Run the authority plane of a Cotal space, which issues and revokes its credentials."`
	Services  cotalcmd.ServicesCmd  `cmd:"" group:"Cotal" help:"Run the trusted services of a Cotal space."`
	Handle    cotalcmd.HandleCmd    `cmd:"" group:"Cotal" help:"Sign, check, redeem and revoke capability handles."`
	Signer    cotalcmd.SignerCmd    `cmd:"" group:"Cotal" help:"Make, add and revoke the keys that sign handles."`
	Demo      cotalcmd.DemoCmd      `cmd:"" group:"Cotal" next:"up" help:"Run the interop scenario of Cotal (§12) on an embedded broker."`

	Log        explaincmd.LogCmd `cmd:"" group:"Other" next:"who-can,apply" help:"Show the changes of a space or policy: when, by whom, from which commit, and what."`
	Sign       applycmd.SignCmd  `cmd:"" group:"Other" next:"apply" help:"Review and sign a change to an nsc account with an operator key that is kept offline."`
	Version    versionCmd        `cmd:"" group:"Other" next:"explain" help:"Print the versions of the tool, its contracts and its libraries."`
	Completion completionCmd     `cmd:"" group:"Other" next:"init" help:"Print a completion script for a shell."`
	Man        manCmd            `cmd:"" group:"Other" next:"explain" help:"Print the manual page."`
	Help       helpCmd           `cmd:"" group:"Other" next:"explain" help:"Print the help of a command, as its --help does."`

	VersionFlag versionFlag `name:"version" help:"Print the version."`
	Complete    completeCmd `cmd:"" hidden:"" help:"Print what the last of the words may become."`
}

// commandsFor returns a [cli] with only the command that args name, because parsing all tags takes a third of a short run. It has all
// commands for an unknown one, and for help, man and complete.
func commandsFor(args []string) any {
	if len(args) == 0 || slices.Contains([]string{"help", "man", "complete"}, args[0]) {
		return &cli{}
	}
	if slices.Equal(args, []string{"--version"}) {
		return commandsFor([]string{"version"})
	}
	var command, flags []reflect.StructField
	for f := range reflect.TypeFor[cli]().Fields() {
		switch _, isCommand := f.Tag.Lookup("cmd"); {
		case !isCommand:
			flags = append(flags, f)
		case args[0] == strings.ToLower(strings.Replace(f.Name, "WhoCan", "who-can", 1)):
			command = append(command, f)
		}
	}
	if command == nil {
		return &cli{}
	}
	return reflect.New(reflect.StructOf(append(command, flags...))).Interface()
}
