// Package app is the environment of every command: its streams, clock and signals, and the printing of results, errors and questions.
package app

import (
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/core/contract"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
	"github.com/cotalctl/cotalctl/internal/core/provision"
	"github.com/cotalctl/cotalctl/internal/core/servicehandle"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/core/space/doctorinput"
	"github.com/cotalctl/cotalctl/internal/login/access"
	"github.com/cotalctl/cotalctl/internal/tool/input"
	"github.com/cotalctl/cotalctl/internal/tool/workspace"
)

// App is the environment of every command: streams, clock, randomness and the given flags.
type App struct {
	Ctx    context.Context
	Stdin  io.Reader
	Stdout io.Writer
	Stderr io.Writer
	Now    func() time.Time
	Rand   io.Reader
	Agent  keydir.Offer      // see flags.AgentFlags
	Files  *source.Files     // reads the files named on the command line
	Args   []string          // as they were typed
	Given  map[string]bool   // given flags by name, and given arguments as <name>
	Values map[string]string // values of the given string flags
	Plane  Plane

	Work *workspace.Workspace // what the command works on; nil outside flags.DirFlag.Use

	Signals []os.Signal // the signals that cancel Ctx
	release func()      // stops handling those signals

	warned  sync.Map    // see WarnOnce
	patient atomic.Bool // set if stopping may take longer than grace
}

// Plane is what the general commands need from a space's authority plane. It spares them importing the protocol that implements the plane.
type Plane interface {
	input.Plane
	// Runs reports whether a plane serves the space now.
	Runs(a *App, dir, space string) bool
	// Ledger returns the plane of a space as the login commands use it.
	Ledger(a *App, dir, space string) access.Plane
	// EnterHosts is a [space.EnterWithoutPlane].
	EnterHosts(*space.Env, space.Request) error
	// Logins is a [space.PlaneLogins].
	Logins(c *contract.Contract, t *contract.Topology, space string) []byte
	// Processes tells the doctor whether the plane and the processes around it work. It is a [doctorinput.PlaneCheck].
	Processes(ctx context.Context, r *servicehandle.Resident, seen doctorinput.Seen, flags string) []doctor.Service
	// CheckNotOwned returns an error if the plane owns the lifecycle that values identify, so that a command must not change it.
	CheckNotOwned(a *App, dir, space string, values map[string]any) error
}

// New returns the environment of one run, and handles signals until Close.
func New(args []string, stdin io.Reader, stdout, stderr io.Writer) *App {
	a := &App{Args: args, Stdin: stdin, Stdout: stdout, Stderr: stderr, Now: time.Now, Rand: rand.Reader, Signals: stopSignals(args),
		Files: &source.Files{Stdin: stdin, Waiting: waiting(stderr), Settle: settle}}
	a.Resume()
	return a
}

// Close stops handling signals.
func (a *App) Close() { a.release() }

// Env returns the app's environment for package space.
func (a *App) Env() *space.Env {
	env := &space.Env{Context: a.Ctx, Now: a.Now, Rand: a.Rand, Notes: Escaped{a.Stderr}, Applied: a.progress, Stopping: a.BrokerStops}
	space.UseAgent(env, a.Agent)
	if a.Plane != nil {
		space.UsePlane(env, a.Plane.EnterHosts, a.Plane.Logins)
	}
	return env
}

// WarnOnce prints a warning, unless the command has printed it before.
func (a *App) WarnOnce(text string) {
	if _, printed := a.warned.LoadOrStore(text, true); !printed {
		PrintLines(a.Stderr, "cotalctl: warning: "+text)
	}
}

// progress prints an applied step if standard error is a terminal.
func (a *App) progress(act provision.Action) {
	if IsTerminal(a.Stderr) {
		fmt.Fprintf(a.Stderr, "cotalctl: %s %s %s\n", act.Action, act.Kind, act.Name)
	}
}

// FirstGiven returns the first of the named flags that is on the command line, or "".
func (a *App) FirstGiven(flags ...string) string {
	for _, flag := range flags {
		if a.Given[flag] {
			return flag
		}
	}
	return ""
}

// RefuseFlags returns a usage error if one of the flags was given. The message is the flag, followed by why.
func (a *App) RefuseFlags(why, hint string, flags ...string) error {
	if flag := a.FirstGiven(flags...); flag != "" {
		return exit.Usage(fmt.Errorf("--%s %s", flag, why), hint)
	}
	return nil
}
