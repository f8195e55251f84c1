// Package serve has what the commands of long-running processes share: logging, health probes, and the broker that they run or
// join. It also has cotalctl broker.
package serve

import (
	"io"
	"log/slog"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/nats/lasting"
)

// Process holds the log and other resources of a long-running command.
type Process struct {
	Log    *slog.Logger      // JSON on standard error; see [Process.ForPeople]
	Buffer *daemon.LogBuffer // behind Log, so that logging never blocks
	Probes *daemon.ProbeListener

	hangups chan os.Signal
}

// Run runs a service. metrics is the address of its probes, or "".
func Run(a *app.App, metrics string, serve func(*app.App, *Process) error) error {
	signal.Ignore(syscall.SIGPIPE) // otherwise a closed log pipe kills the process
	p := &Process{Buffer: daemon.NewLogBuffer(a.Stderr), hangups: make(chan os.Signal, 1)}
	p.Log = slog.New(slog.NewJSONHandler(p.Buffer, nil))
	p.Probes = &daemon.ProbeListener{Causes: lasting.Silent, Address: metrics, Log: p.Log}
	slog.SetDefault(p.Log)
	a.SetPatience(func(note string) { p.Log.Warn(note) })
	err := serve(a, p)
	p.Probes.Close()
	signal.Stop(p.hangups)
	if !p.Buffer.Close(time.Second) {
		a.Stderr = io.Discard // printing err would block too
	}
	return err
}

// Hangups makes SIGHUP reload the service instead of ending it.
func (p *Process) Hangups() <-chan os.Signal {
	signal.Notify(p.hangups, syscall.SIGHUP)
	return p.hangups
}

// ForPeople switches to a text log for a person to read, and returns it. Unless verbose is set, it omits lines below warnings.
func (p *Process) ForPeople(verbose bool) *slog.Logger {
	level := slog.LevelWarn
	if verbose {
		level = slog.LevelInfo
	}
	p.Log = slog.New(slog.NewTextHandler(p.Buffer, &slog.HandlerOptions{Level: level}))
	p.Probes.Log = p.Log
	slog.SetDefault(p.Log)
	return p.Log
}
