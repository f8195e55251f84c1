// Command cotalctl compiles the ownership matrix of a wire contract into NATS permissions, mints credentials from it,
// provisions spaces, and audits what a credential admits. See README.md and "cotalctl --help".
//
// # Exit codes
//
//	0  clean
//	1  could not run: bad files, an unreachable server
//	2  usage: unknown flags, missing or malformed parameters
//	3  findings, drift, a refusal by a gate, or a failed check
package main

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"os/signal"
	"reflect"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/alecthomas/kong"

	_ "github.com/cotalctl/cotalctl/cmd/cotalctl/internal/lategc"
	"github.com/cotalctl/cotalctl/internal/exit"
	"github.com/cotalctl/cotalctl/internal/source"
	"github.com/cotalctl/cotalctl/internal/space"
)

func main() {
	os.Exit(run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// grace is how long a command may take to end after a signal.
const grace = 15 * time.Second

// app is what every command works with: its streams, clock and randomness.
type app struct {
	ctx    context.Context
	stdin  io.Reader
	stdout io.Writer
	stderr io.Writer
	now    func() time.Time
	rand   io.Reader
	files  *source.Files   // that the command line names
	given  map[string]bool // the flags of the command line, by name, and its arguments, as <name>

	signals []os.Signal // that end ctx
	release func()      // stops handling them

	patient atomic.Bool // a broker of this process has begun to stop, which may take longer than grace
}

// env is what the app gives to work on a space.
func (a *app) env() *space.Env {
	return &space.Env{Context: a.ctx, Now: a.now, Rand: a.rand, Notes: a.stderr, Applied: a.progress, Stopping: a.brokerStops}
}

// quietWait is how long a pipe may take before it is said that a command waits for it.
const quietWait = time.Second

// waiting says what a command waits for, once it takes long: a pipe that nobody writes to looks like a command that hangs.
func waiting(stderr io.Writer) func(name string) (over func()) {
	return func(name string) func() {
		late := time.AfterFunc(quietWait, func() { fmt.Fprintf(stderr, "cotalctl: waiting for the end of %s; Ctrl-C ends this\n", name) })
		return func() { late.Stop() }
	}
}

// settleTime is how long a file must be unchanged to count as complete.
const settleTime = 25 * time.Millisecond

// settle waits until the last change of a file is settleTime old. A time in the future comes from another clock.
func settle(changed time.Time) {
	if age := time.Since(changed); age >= 0 {
		time.Sleep(settleTime - age)
	}
}

type cli struct {
	Apply       applyCmd       `cmd:"" help:"Put a policy file into force: plan, confirm, apply."`
	Sign        signCmd        `cmd:"" help:"Review and sign the change of an nsc account, where the operator's key is kept offline."`
	Provision   provisionCmd   `cmd:"" help:"Create or verify a space, or what one principal or endpoint owns in it."`
	Deprovision deprovisionCmd `cmd:"" help:"Remove what one principal or endpoint owns in a space."`
	Mint        mintCmd        `cmd:"" help:"Make a credential for a profile of a policy or contract."`
	Batch       batchCmd       `cmd:"" help:"Make many spaces, principals, endpoints, credentials and revocations from JSON lines."`
	Callout     calloutCmd     `cmd:"" help:"Let clients log in with an OIDC token, a service account, a certificate or a bearer."`
	Plane       planeCmd       `cmd:"" help:"Run the authority plane of a Cotal space."`
	Login       loginCmd       `cmd:"" help:"List the logins through a callout, revoke one, or audit them."`
	Principal   principalCmd   `cmd:"" help:"Activate, take over, retire or show the agents and people of a space that has a plane."`
	Serve       serveCmd       `cmd:"" help:"Let a program in any language answer the calls of an endpoint."`
	Call        callCmd        `cmd:"" help:"Call a command of an endpoint, or list its commands."`
	Agent       agentCmd       `cmd:"" help:"Take part in a space: print the messages that arrive, and send the lines that are typed."`
	Say         sayCmd         `cmd:"" help:"Send one message to a channel, a peer or a role."`
	History     historyCmd     `cmd:"" help:"Print what a space has kept of a channel."`
	Endpoint    endpointCmd    `cmd:"" help:"Register, show, take over or remove the endpoints of a space that has a plane."`
	Services    servicesCmd    `cmd:"" help:"Run the trusted services of a Cotal space."`
	Up          upCmd          `cmd:"" help:"Run a whole Cotal space in one process, to try things."`
	AEP         aepCmd         `cmd:"" help:"Keep the events of agents, and answer their prompts from a page (AEP 0.1)."`
	CBQS        cbqsCmd        `cmd:"" help:"Run and use a queue whose provider signs for what it stored (CBQS v2)."`
	Rotate      rotateCmd      `cmd:"" help:"Replace the keys that sign users, of a space or of the system account."`
	Revoke      revokeCmd      `cmd:"" help:"Take back what a user was issued, and disconnect it."`
	Space       spaceCmd       `cmd:"" help:"Back up a space, restore it, or move it to another broker."`
	Cutover     cutoverCmd     `cmd:"" help:"Move from an old contract to its successor, and check what old credentials still reach."`
	Compile     compileCmd     `cmd:"" help:"Print the permission set of a profile, each entry with its rows."`
	Handle      handleCmd      `cmd:"" help:"Sign, check, redeem and revoke capability handles."`
	Signer      signerCmd      `cmd:"" help:"Make, add and revoke the keys that sign handles."`
	Audit       auditCmd       `cmd:"" help:"Find what a policy, contract, credential or server configuration allows and should not."`
	Diff        diffCmd        `cmd:"" help:"Show what access is gained and lost between two versions."`
	Learn       learnCmd       `cmd:"" help:"Watch a program, or read a server's log, and write the policy lines that it needs."`
	WhoCan      whoCanCmd      `cmd:"" help:"List who can publish or subscribe to a subject, or read or write a stream or bucket."`
	Users       usersCmd       `cmd:"" help:"List users with their expiry, what they write and read, and their gravest finding."`
	Probe       probeCmd       `cmd:"" help:"Try what profiles may and may not do on a real broker, and compare with the prediction."`
	Report      reportCmd      `cmd:"" help:"Write one HTML page that shows who may do what, for people who use no terminal."`
	Doctor      doctorCmd      `cmd:"" help:"Check that running servers are fit for a policy or contract."`
	Fixtures    fixturesCmd    `cmd:"" help:"Rebuild the byte-reproducible credentials of a contract, and compare or write them."`
	Matrix      matrixCmd      `cmd:"" help:"Check a policy or contract, or show its rows."`
	Init        initCmd        `cmd:"" help:"Write a policy file to start from, or a contract directory."`
	Explain     explainCmd     `cmd:"" help:"Explain an error, what a call needs, a credential, a rule or a page of the documentation."`
	Broker      brokerCmd      `cmd:"" help:"Run a broker on a space directory, or print its configuration."`
	Demo        demoCmd        `cmd:"" help:"Run the interop scenario of Cotal (§12) on an embedded broker."`
	VersionFlag versionFlag    `name:"version" help:"Print the version."`
	Version     versionCmd     `cmd:"" help:"Print the versions of the tool, its contracts and its libraries."`
	Completion  completionCmd  `cmd:"" help:"Print what completes command lines in a shell."`
	Man         manCmd         `cmd:"" help:"Print the manual page."`
	Help        helpCmd        `cmd:"" help:"Print the help of a command, as its --help does."`
	Complete    completeCmd    `cmd:"" hidden:"" help:"Print what the last of the words may become."`
}

// description is what the help begins with.
func description() string {
	return "Who may do what on your NATS, compiled into credentials, and what existing ones really allow. Start with a policy:\n\n" +
		indented(policyStart) + "\n\n" +
		"A contract is the long form of a policy. A space is either of them in force, with its keys in ./.cotal.\n\n" +
		"Exit codes: 0 clean, 1 could not run, 2 usage, 3 findings, drift or refusal.\n\n" +
		"The help of each command has an example. To paste those as they stand, set up a Cotal space in another folder:\n\n" +
		indented(exampleStart)
}

// stopSignals end a command in good order. Under nohup a hangup stays ignored, and services reload on it.
func stopSignals(args []string) []os.Signal {
	reloading := []string{"aep serve", "callout serve", "plane evictor"}
	if signal.Ignored(syscall.SIGHUP) || len(args) > 1 && slices.Contains(reloading, args[0]+" "+args[1]) {
		return []os.Signal{os.Interrupt, syscall.SIGTERM}
	}
	return []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}
}

// resume makes a new ctx, which the next signal ends. A command calls it to go on after a signal that ended only its watching.
// A second signal ends the process at once, and so does the end of grace; files are written whole or not at all.
func (a *app) resume() {
	ctx, stop := signal.NotifyContext(context.Background(), a.signals...)
	if a.release != nil {
		a.release()
	}
	released := make(chan struct{})
	context.AfterFunc(ctx, func() {
		stop()
		if a.overdue(released, grace) {
			fmt.Fprintln(a.stderr, "cotalctl: error: interrupted\ncotalctl: hint: run it again: it goes on from what is there")
			os.Exit(exit.CodeFailed)
		}
	})
	a.ctx, a.files.Context, a.release = ctx, ctx, func() { close(released); stop() }
}

// overdue waits for the end of a command, and reports whether it must be cut short.
func (a *app) overdue(ended <-chan struct{}, grace time.Duration) bool {
	select {
	case <-ended:
		return false
	case <-time.After(grace):
		return !a.patient.Load()
	}
}

// run parses args, runs the command and maps its error to an exit code.
func run(args []string, stdin io.Reader, stdout, stderr io.Writer) int {
	result := &output{to: stdout}
	a := &app{signals: stopSignals(args), stdin: stdin, stdout: result, stderr: stderr, now: time.Now, rand: rand.Reader,
		files: &source.Files{Stdin: stdin, Waiting: waiting(stderr), Settle: settle}}
	a.resume()
	defer func() { a.release() }()
	if len(args) == 0 {
		return a.report(start(a))
	}
	exited := -1
	parser, err := kong.New(&cli{},
		kong.Name("cotalctl"),
		kong.Description(description()),
		kong.Writers(result, stderr),
		kong.Exit(func(code int) { exited = code }),
		kong.UsageOnError(),
		otherCommands(args),
		kong.KindMapper(reflect.String, kong.MapperFunc(textAsGiven)),
		kong.NamedMapper("path", kong.MapperFunc(pathAsGiven)),
		kong.ConfigureHelp(kong.HelpOptions{Compact: true, NoExpandSubcommands: true}),
	)
	if err != nil {
		return a.report(err)
	}
	if len(args) > 0 && args[0] == "help" {
		args = append(args[1:len(args):len(args)], "--help")
	}
	command, err := parser.Parse(args)
	if exited >= 0 { // --help
		if err := result.complete(nil); err != nil {
			return a.report(err)
		}
		return exited
	}
	if err != nil {
		return a.report(result.complete(hookUsage(a, args, exit.Usage(err, "cotalctl --help, or cotalctl COMMAND --help"))))
	}
	a.given = map[string]bool{}
	for _, p := range command.Path {
		switch {
		case p.Flag != nil:
			a.given[p.Flag.Name] = true
			if p.Flag.Name == "server" {
				err = checkLogins(p.Flag.Target.String())
			}
		case p.Positional != nil:
			a.given[p.Positional.Summary()] = true
		}
	}
	if err == nil {
		err = command.Run(a)
	}
	return a.report(result.complete(err))
}
