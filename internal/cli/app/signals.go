package app

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/exit"
)

// How long a command may take to stop after a signal. One that has never looked at its context only computes, or waits for input, and
// would not stop by itself.
const (
	grace      = 15 * time.Second
	shortGrace = 500 * time.Millisecond
)

// watched is a context that records whether the command waits on it, or has seen that it has ended.
type watched struct {
	context.Context
	heeded atomic.Bool
}

func (w *watched) Done() <-chan struct{} {
	w.heeded.Store(true)
	return w.Context.Done()
}

func (w *watched) Err() error {
	err := w.Context.Err()
	if err != nil {
		w.heeded.Store(true)
	}
	return err
}

// stopSignals returns the signals that stop a command gracefully. SIGHUP is left out under nohup, and for services that reload on it.
func stopSignals(args []string) []os.Signal {
	reloading := []string{"aep serve", "callout serve", "plane evictor"}
	if signal.Ignored(syscall.SIGHUP) || len(args) > 1 && slices.Contains(reloading, args[0]+" "+args[1]) {
		return []os.Signal{os.Interrupt, syscall.SIGTERM}
	}
	return []os.Signal{os.Interrupt, syscall.SIGTERM, syscall.SIGHUP}
}

// Resume installs a new Ctx, which the next signal cancels. A command that watches until a signal calls it to do its remaining work. A
// second signal, or the end of grace, exits at once; that is safe because files are written atomically.
func (a *App) Resume() {
	ctx, stop := signal.NotifyContext(context.Background(), a.Signals...)
	if a.release != nil {
		a.release()
	}
	released, seen := make(chan struct{}), &watched{Context: ctx}
	context.AfterFunc(ctx, func() {
		stop()
		if a.Overdue(released, shortGrace) && (!seen.heeded.Load() || a.Overdue(released, grace-shortGrace)) {
			fmt.Fprintln(a.Stderr, "cotalctl: error: interrupted\ncotalctl: hint: run it again: it continues where it stopped")
			os.Exit(exit.CodeFailed)
		}
	})
	a.Ctx, a.Files.Context, a.release = seen, ctx, func() { close(released); stop() }
}

// Overdue waits up to grace for the command to end, and reports whether the process must exit without it.
func (a *App) Overdue(ended <-chan struct{}, grace time.Duration) bool {
	select {
	case <-ended:
		return false
	case <-time.After(grace):
		return !a.patient.Load()
	}
}

// BrokerStops lifts the shutdown deadline for an embedded broker, and warns if stopping will be slow.
func (a *App) BrokerStops(consumers int) {
	const each = 10 * time.Millisecond // nats-server closes consumers one by one, and sleeps this long for each
	a.patient.Store(true)
	if takes := time.Duration(consumers) * each; takes >= 5*time.Second {
		fmt.Fprintf(a.Stderr, "cotalctl: waiting about %v for the broker to close %d consumers; see cotalctl explain cluster#choose-a-size\n",
			takes.Round(time.Second), consumers)
	}
}

// LetFinish lifts the shutdown deadline, for a command that finishes a user's job after a signal. A second signal still exits at once.
func (a *App) LetFinish() { a.patient.Store(true) }
