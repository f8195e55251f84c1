package cotalcmd

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/rail"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

type CallCmd struct {
	clientFlags
	flags.OutputFlag
	Endpoint string `arg:"" help:"Endpoint, such as com.acme.dice."`
	Command  string `arg:"" optional:"" help:"Command. Without one, the endpoint's commands are listed."`
	Args     string `arg:"" optional:"" help:"Arguments as JSON; - reads them from standard input."`

	All      bool   `xor:"route" help:"Call every instance that is ready."`
	Instance string `xor:"route" help:"Call the instance with this name or id." placeholder:"NAME|ID"`
	Target   string `help:"Whom the command acts on: self, a peer that is online, or OWNER.ACTOR.UID. The mode is by default the command's first." placeholder:"self|[MODE:]PEER"`
	ID       string `name:"id" help:"Id of the request, its idempotency key. A journal command runs once for one id." placeholder:"ID"`

	Handle    []string `sep:"none" help:"Call with the rights of this signed handle; repeat it for a chain, parents first." placeholder:"FILE"`
	Attach    bool     `help:"Open the session that the command offers, on standard input and output."`
	Follow    string   `help:"Instead of a command: wait for your submission with this id." placeholder:"ID"`
	Cancel    string   `help:"Instead of a command: cancel your action with this id, and wait for its end." placeholder:"ID"`
	Terminate bool     `help:"With --cancel: end it at once, and let its handler undo nothing."`

	running *cotal.Submission // set if the wait for accepted work has ended before the work

	// If lasting is set, Submit uses it in place of the call's context, with the same deadline. A call that is cancelled meanwhile then still
	// learns of the accepted work, and can cancel it.
	lasting context.Context
}

func (CallCmd) Help() string {
	return "Prints the result. A journal command is submitted and awaited, with its progress on standard error. Nothing is ever sent twice. " +
		"An error says whether the command has run; the exit code is 3 if it was refused, and 1 if it failed or got no answer.\n\n" +
		app.Examples("cotalctl call --creds alice.creds com.acme.dice", `cotalctl call --creds alice.creds com.acme.dice roll '{"sides": 6}'`)
}

// called is the JSON form of a call's result.
type called struct {
	Schema string          `json:"schema"`
	Result json.RawMessage `json:"result,omitzero"`
	Error  *cotal.Error    `json:"error,omitzero"`
	*cotal.Gathered
}

const calledSchema = "cotalctl/call/v1"

func (c *CallCmd) Run(a *app.App) error {
	args, err := c.check(a)
	if err != nil {
		return err
	}
	chain, _, err := readChain(a, c.Handle)
	var options []cotal.Option
	if err == nil && (c.Attach || c.Handle != nil) {
		options, err = c.planeOptions()
	}
	if err != nil {
		return err
	}
	conn, err := c.connect(a, options...)
	if err != nil {
		return err
	}
	defer conn.Close() // a redeemed connection ends with it
	return c.runOn(a, conn, chain.Links, args)
}

func (c *CallCmd) runOn(a *app.App, conn *cotal.Conn, chain ep.Chain, args any) error {
	ctx, cancel := c.bounded(a)
	defer cancel()
	e, err := c.lookUp(ctx, conn, chain)
	if err == nil {
		err = c.findTarget(a, conn)
	}
	if err == nil && c.Instance != "" && !ep.ValidUID(c.Instance) {
		c.Instance, err = e.InstanceID(ctx, c.Instance)
	}
	if failure, ok := errors.AsType[*cotal.Error](err); ok {
		failure.Outcome = c.outcomeIfUnsent(failure)
	}
	switch {
	case err != nil:
		return c.end(a, nil, err)
	case c.Follow+c.Cancel != "":
		return c.pickUp(ctx, a, e)
	case c.Command == "":
		return c.list(a, e)
	}
	err = c.send(ctx, a, e, args)
	if coded, ok := errors.AsType[*exit.Error](err); ok && e.Contract.Commands[c.Command] == nil {
		coded.Hint = e.Name + " has the commands " + strings.Join(e.Contract.Names(), ", ")
	}
	return err
}

// outcomeIfUnsent returns the outcome of the command after a step before it has failed.
func (c *CallCmd) outcomeIfUnsent(step *cotal.Error) ep.Outcome {
	mayRepeat := c.ID+c.Follow+c.Cancel != ""
	unanswered := step.Code == ep.Unavailable || step.Outcome != ep.NotExecuted
	if mayRepeat && unanswered {
		return ep.Unknown // an earlier call with that id may have run
	}
	return ep.NotExecuted
}

// lookUp returns the endpoint, with the rights of the chain's last handle if there is one.
func (c *CallCmd) lookUp(ctx context.Context, conn *cotal.Conn, chain ep.Chain) (*cotal.Endpoint, error) {
	defer retry.Mention(ctx, "the endpoint to describe itself")()
	if len(chain) == 0 {
		return conn.Endpoint(ctx, c.Endpoint)
	}
	redeemed, err := conn.Redeem(ctx, chain, 0)
	if err != nil {
		return nil, err
	}
	return redeemed.Endpoint(ctx, c.Endpoint)
}

// peer returns the name in --target if that is ACTOR or OWNER.ACTOR.
func (c *CallCmd) peer() string {
	name := c.Target[strings.Index(c.Target, ":")+1:]
	if _, err := wire.ParsePrincipal(wire.FullID(name)); err != nil || c.Target == string(ep.Self) {
		return ""
	}
	return name
}

// findTarget completes a peer's name from the roster. The roster is not trusted: the endpoint refuses a lifecycle that is not current.
func (c *CallCmd) findTarget(a *app.App, conn *cotal.Conn) error {
	name := c.peer()
	if name == "" {
		return nil
	}
	target, err := (&peers{app: a, flags: c.clientFlags, conn: conn}).present(name)
	c.Target = strings.TrimSuffix(c.Target, name) + target.Caller().Tokens()
	return err
}

// check refuses a malformed command line before anything is sent, and returns the arguments: nil for none.
func (c *CallCmd) check(a *app.App) (args any, err error) {
	usage := func(format string, values ...any) (any, error) {
		return nil, exit.Usage(fmt.Errorf(format, values...), "cotalctl call --help")
	}
	_, target, _ := c.target()
	switch {
	case !wire.ValidEndpoint(c.Endpoint):
		return usage("the endpoint must be a name such as com.acme.dice, not %.80q", c.Endpoint)
	case c.Command == "" && (c.All || c.Attach || c.Instance+c.Target+c.ID+c.Args != ""):
		return usage("arguments, --all, --instance, --target, --attach and --id need a command")
	case a.FirstGiven("follow", "cancel") != "" && (c.Command != "" || !ep.ValidID(c.Follow+c.Cancel)):
		return usage("--follow and --cancel take the id that call has printed, and no command")
	case a.Given["follow"] && a.Given["cancel"]:
		return usage("--follow and --cancel cannot be used together")
	case c.Terminate && c.Cancel == "":
		return usage("--terminate needs --cancel")
	case c.Attach && (c.All || c.JSON() || c.Args == source.StdinPath):
		return usage("--attach needs standard input and output, and one instance")
	case c.Command != "" && !wire.ValidCommand(c.Command):
		return usage("the command %.40q must be 1 to 32 characters from a-z 0-9 -", c.Command)
	case a.Given["id"] && !ep.ValidID(c.ID):
		return usage("--id %.80q must be 1 to 64 characters from A-Z a-z 0-9 _ -", c.ID)
	case a.Given["instance"] && !ep.ValidUID(c.Instance) && !wire.ValidCommand(c.Instance):
		return usage("--instance must be an id or a name such as main, not %.80q", c.Instance)
	case a.Given["target"] && c.Target != string(ep.Self) && !target.Caller().Valid() && c.peer() == "":
		return usage("--target must be self, [MODE:]PEER or [MODE:]OWNER.ACTOR.UID, not %.200q", c.Target)
	case c.Args == "":
		return nil, nil
	}
	text := []byte(c.Args)
	if c.Args == source.StdinPath {
		if text, err = a.Files.Text(c.Args, source.MaxBytes); err != nil {
			return nil, err
		}
	}
	if _, err := ep.Measure(text); err != nil {
		return nil, exit.Usage(fmt.Errorf("the arguments are not valid JSON: %w", err), `quote them for the shell: '{"sides": 6}'`)
	}
	return json.RawMessage(text), nil
}

// target parses --target as [MODE:]OWNER.ACTOR.UID, and reports whether it has that form.
func (c *CallCmd) target() (ep.Mode, ep.Target, bool) {
	mode, rest, named := strings.Cut(c.Target, ":")
	if !named {
		mode, rest = "", c.Target
	}
	tokens := strings.Split(rest, ".")
	if len(tokens) != 3 {
		return "", ep.Target{}, false
	}
	return ep.Mode(mode), ep.Target{Owner: tokens[0], Actor: tokens[1], UID: tokens[2]}, true
}

// callOptions converts the flags to options. command is nil if the endpoint does not declare it.
func (c *CallCmd) callOptions(command *ep.Command) ([]cotal.CallOption, error) {
	options := []cotal.CallOption{cotal.ID(c.ID)}
	if c.Instance != "" {
		options = append(options, cotal.OnInstance(c.Instance))
	}
	if command == nil {
		return options, nil
	}
	mode, target, other := c.target()
	if first := slices.IndexFunc(command.Modes, func(m ep.Mode) bool { return m != ep.Self }); other && mode == "" && first >= 0 {
		mode = command.Modes[first]
	}
	switch {
	case command.Class == wire.ClassJournal && (c.All || c.Instance != ""):
		return nil, exit.Usage(fmt.Errorf("%s is a journal command, which takes neither --all nor --instance", c.Command), "")
	case command.Class == wire.ClassJournal && c.Attach:
		return nil, exit.Usage(fmt.Errorf("%s is a journal command, which offers no session", c.Command), "leave --attach out")
	case c.Target == "" && !command.Targeted:
		return options, nil
	case c.Target == string(ep.Self) && command.Admits(ep.Self):
		return append(options, cotal.OnSelf()), nil
	case other && mode != ep.Self && slices.Contains(command.Modes, mode):
		return append(options, cotal.Target(mode, target)), nil
	case !command.Targeted:
		return nil, exit.Usage(fmt.Errorf("%s takes no --target", c.Command), "")
	}
	return nil, exit.Usage(fmt.Errorf("%s needs a --target in one of the modes %s", c.Command, modesOf(command)), "cotalctl call --help")
}

func (c *CallCmd) send(ctx context.Context, a *app.App, e *cotal.Endpoint, args any) error {
	command := e.Contract.Commands[c.Command]
	options, err := c.callOptions(command)
	if err != nil {
		return err
	}
	result := json.RawMessage("null")
	switch {
	case c.Attach:
		return c.attach(ctx, a, e, args, options)
	case c.All:
		answered := retry.Mention(ctx, "all instances to answer")
		gathered, err := e.Scatter(ctx, c.Command, args, options...)
		answered()
		if gathered != nil {
			return c.printGathered(a, gathered, err)
		}
		return c.end(a, nil, err)
	case command != nil && command.Class == wire.ClassJournal:
		return c.submit(ctx, a, e, args, options)
	default:
		answered := retry.Mention(ctx, "the endpoint to answer")
		err = e.Call(ctx, c.Command, args, &result, options...)
		answered()
	}
	return c.end(a, result, err)
}

func (c *CallCmd) submit(ctx context.Context, a *app.App, e *cotal.Endpoint, args any, options []cotal.CallOption) error {
	id, result := cmp.Or(c.ID, rand.Text()), json.RawMessage("null")
	submitting := ctx
	if c.lasting != nil && ctx.Err() == nil {
		var cancel context.CancelFunc
		deadline, _ := ctx.Deadline()
		submitting, cancel = context.WithDeadline(c.lasting, deadline)
		defer cancel()
	}
	decided := retry.Mention(ctx, "the services to accept the call")
	first := func(call *rail.Call) { call.First = c.ID == "" }
	s, err := e.Submit(submitting, c.Command, args, append(options, cotal.ID(id), first)...)
	decided()
	if err == nil {
		fmt.Fprintf(a.Stderr, "cotalctl: accepted with the id %s\n", id)
		err = c.await(ctx, a, s, &result)
	}
	failure, _ := errors.AsType[*cotal.Error](err)
	err = c.end(a, result, err)
	if coded, ok := errors.AsType[*exit.Error](err); ok && failure != nil && failure.Outcome == ep.Unknown && !failure.Has(ep.CachedOutcome) {
		coded.Hint = "the work may still be running: the same call with --id " + id + " waits for it, and does not run it again"
	}
	return err
}

// await prints the progress of accepted work and waits for its result, without a limit unless --timeout is given.
func (c *CallCmd) await(ctx context.Context, a *app.App, s *cotal.Submission, result *json.RawMessage) error {
	defer s.Close()
	if !a.Given["timeout"] {
		ctx = a.Ctx
	}
	for event, err := range s.Progress(ctx) {
		if err != nil { // only actions have progress; Result reports any real error
			break
		}
		fmt.Fprintf(a.Stderr, "cotalctl: progress: %s\n", app.ResultText(event.Data))
	}
	err := s.Result(ctx, result)
	if failure, ok := errors.AsType[*cotal.Error](err); ok && !failure.Has(ep.CachedOutcome) && (ctx.Err() != nil || failure.Code == ep.DeadlineExceeded) {
		c.running = s
	}
	return err
}

// pickUp follows or cancels earlier work. A cancel succeeds if the goal ends as cancelled.
func (c *CallCmd) pickUp(ctx context.Context, a *app.App, e *cotal.Endpoint) error {
	result, mode := json.RawMessage("null"), map[bool]string{false: ep.Graceful, true: ep.Terminate}[c.Terminate]
	s, err := e.Submitted(ctx, c.Follow+c.Cancel)
	if ep.CodeOf(err) == ep.NotFound {
		return c.end(a, nil, ep.Errorf(ep.NotFound, ep.Unknown, "%s has no submission %s of this principal, or has not decided about it yet",
			e.Name, c.Follow+c.Cancel))
	} else if err == nil && c.Cancel != "" {
		err = s.Cancel(ctx, mode)
	}
	if err != nil {
		return c.end(a, nil, err)
	}
	err = c.await(ctx, a, s, &result)
	switch failure, _ := errors.AsType[*cotal.Error](err); {
	case c.Cancel != "" && err == nil:
		err = ep.Errorf(ep.FailedPrecondition, ep.Executed, "%s has succeeded before it could be cancelled", c.Cancel)
	case c.Cancel != "" && failure != nil && failure.Code == ep.Cancelled && failure.Has(ep.CachedOutcome):
		result, err = json.RawMessage(`{"state": "cancelled"}`), nil
	}
	return c.end(a, result, err)
}

// end prints the result of a call, or returns its error.
func (c *CallCmd) end(a *app.App, result json.RawMessage, err error) error {
	switch failure, refused := errors.AsType[*cotal.Error](err); {
	case err == nil && c.JSON():
		return app.WriteJSON(a.Stdout, called{Schema: calledSchema, Result: result})
	case err == nil:
		fmt.Fprintln(a.Stdout, app.ResultText(result))
	case refused && c.JSON():
		_ = app.WriteJSON(a.Stdout, called{Schema: calledSchema, Error: failure}) // output.complete reports a failed write
	}
	return clientError(err)
}
