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

	"github.com/cotalctl/cotalctl/internal/base/exit"
	_ "github.com/cotalctl/cotalctl/internal/base/lategc"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/space"
)

func main() {
	os.Exit(run(os.Args[1:], os.Stdin, os.Stdout, os.Stderr))
}

// grace is how long a command may take to stop after a signal.
const grace = 15 * time.Second

// app is the environment of every command: streams, clock, randomness and the given flags.
type app struct {
	ctx    context.Context
	stdin  io.Reader
	stdout io.Writer
	stderr io.Writer
	now    func() time.Time
	rand   io.Reader
	files  *source.Files     // reads the files named on the command line
	given  map[string]bool   // given flags by name, and given arguments as <name>
	values map[string]string // values of the given string flags

	signals []os.Signal // the signals that cancel ctx
	release func()      // stops handling those signals

	patient atomic.Bool // set once an embedded broker is stopping, which may take longer than grace
}

// env returns the app's environment for package space.
func (a *app) env() *space.Env {
	return &space.Env{Context: a.ctx, Now: a.now, Rand: a.rand, Notes: a.stderr, Applied: a.progress, Stopping: a.brokerStops}
}

// quietWait is how long a read from a pipe may block before a note is printed.
const quietWait = time.Second

// waiting prints a note if reading a file takes long, because a silent pipe looks like a hang.
func waiting(stderr io.Writer) func(name string) (over func()) {
	return func(name string) func() {
		late := time.AfterFunc(quietWait, func() { fmt.Fprintf(stderr, "cotalctl: waiting for the end of %s; Ctrl-C ends this\n", name) })
		return func() { late.Stop() }
	}
}

// settleTime is how long a file must be unchanged to count as complete.
const settleTime = 25 * time.Millisecond

// settle sleeps until a file's last change is settleTime old. It ignores a time in the future, which comes from another clock.
func settle(changed time.Time) {
	if age := time.Since(changed); age >= 0 {
		time.Sleep(settleTime - age)
	}
}

// stopSignals returns the signals that stop a command gracefully. SIGHUP is left out under nohup, and for services that reload on it.
func stopSignals(args []string) []os.Signal {
	reloading := []string{"aep serve", "callout serve", "plane evictor"}
	if signal.Ignored(syscall.SIGHUP) || len(args) > 1 && slices.Contains(reloading, args[0]+" "+args[1]) {
		return []os.Signal{os.Interrupt, syscall.SIGTERM}
	}
	return []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}
}

// resume installs a new ctx, which the next signal cancels. A command calls it to continue after a signal that only ended its watch. A
// second signal, or the end of grace, exits at once; that is safe because files are written atomically.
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

// overdue waits up to grace for the command to end, and reports whether the process must exit without it.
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
		kong.Help(printHelp),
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
	if args[0] == "help" {
		args = append(args[1:len(args):len(args)], "--help")
	}
	command, err := parser.Parse(args)
	if exited >= 0 { // a flag such as --help has ended the run
		if err := result.complete(nil); err != nil {
			return a.report(err)
		}
		return exited
	}
	if err != nil {
		return a.report(result.complete(hookUsage(a, args, exit.Usage(err, "cotalctl --help, or cotalctl COMMAND --help"))))
	}
	warnRepeated(stderr, command.Path)
	a.given, a.values = map[string]bool{}, map[string]string{}
	for _, p := range command.Path {
		switch {
		case p.Flag != nil:
			a.given[p.Flag.Name], a.values[p.Flag.Name] = true, p.Flag.Target.String()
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
