// Package program lets a program in any language answer the commands of an endpoint. docs/cotal/endpoints.md#programs-that-answer-calls has the protocol.
//
// A program runs in a process group of its own, and the whole group is killed when the program has ended or times out, or when this
// process dies.
package program

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os/exec"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/internal/turns"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

const (
	// MaxAnswer is the maximum size of a program's answer to one request, in bytes.
	MaxAnswer = 1 << 20
	// DefaultMax is how many requests a program gets at once.
	DefaultMax = 64
	// DefaultGrace is how long a program may take to end after a graceful cancel.
	DefaultGrace = 10 * time.Second

	pipeWait  = time.Second     // how long to wait for a child that keeps the program's output open
	placeWait = 5 * time.Second // how long a call waits for a free slot
)

// Config describes a program.
type Config struct {
	Args   []string // the program and its first arguments; the command is appended
	Dir    string   // working directory; the current one if empty
	Env    []string // added to this process's environment, as NAME=VALUE
	Lines  bool     // one process serves all requests, with one JSON object per line
	Max    int      // requests at once; DefaultMax if 0
	Stderr io.Writer
	Log    *slog.Logger // logs failed requests and process exits; may be nil

	// Patience applies with Lines: if a request times out and the process then stays silent this long, it is killed. The default is 5 s.
	Patience time.Duration

	// Grace is the time between SIGTERM and SIGKILL after a graceful cancel; DefaultGrace if 0. With Lines there is no signal. If Grace is set,
	// the process gets the line {"id":N,"cancel":true}, and has that time to answer.
	Grace time.Duration
}

// Command prepares a process of the program. The end of ctx kills its group.
func (c Config) Command(ctx context.Context, more ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, c.Args[0], append(c.Args[1:len(c.Args):len(c.Args)], more...)...)
	cmd.Dir, cmd.Stderr, cmd.WaitDelay = c.Dir, c.Stderr, pipeWait
	cmd.Env = append(cmd.Environ(), c.Env...)
	cmd.Cancel = func() error { return killAll(cmd) }
	ownGroup(cmd)
	return cmd
}

// Runner runs a program for requests. It is safe for concurrent use.
type Runner struct {
	config   Config
	places   *turns.Slots
	watchdog watchdog
	life     context.Context
	end      context.CancelFunc
	running  sync.WaitGroup // counts the running processes

	mu      sync.Mutex
	current *process // used with Lines
}

// Start checks that the program can be run, and starts it at once if Lines is set. Call [Runner.Close] at the end.
func Start(c Config) (*Runner, error) {
	if len(c.Args) == 0 || c.Max < 0 {
		return nil, errors.New("the configuration needs a program in Args, and Max must not be negative")
	}
	c.Log, c.Patience = cmp.Or(c.Log, slog.New(slog.DiscardHandler)), cmp.Or(c.Patience, 5*time.Second)
	c.Max = cmp.Or(c.Max, DefaultMax)
	r := &Runner{config: c, places: turns.New(c.Max, c.Max), watchdog: watchdog{log: c.Log}}
	r.watchdog.start()
	r.life, r.end = context.WithCancel(context.Background())
	var err error
	if c.Lines {
		_, err = r.process(r.life)
	} else if c.Dir == "" { // with Dir set, a relative name would resolve to a different file
		_, err = exec.LookPath(c.Args[0])
	}
	if err != nil {
		r.Close()
		return nil, err
	}
	return r, nil
}

// Close kills the running processes and waits for them. With Lines, it first closes the process's input and allows it a second to exit.
func (r *Runner) Close() {
	r.mu.Lock()
	if r.current != nil {
		r.current.finish()
	}
	r.end()
	r.mu.Unlock()
	r.running.Wait()
	r.watchdog.close()
}

// Serve makes the program the handler of every command that the service's contract declares, and returns their names. With a low Max, it
// lowers the service's default concurrency too. Otherwise the service would claim work that only waits here, and a cancel could come too late.
func (r *Runner) Serve(s *cotal.Service) (commands []string) {
	if s.Concurrency == 0 && r.config.Max < turns.DefaultSlots {
		s.Concurrency = r.config.Max
	}
	for _, name := range s.Contract.Names() {
		if s.Contract.Commands[name].Cluster != "" {
			s.Handle(name, r.Handle)
			commands = append(commands, name)
		}
	}
	return commands
}

// Handle is a [cotal.Handler].
func (r *Runner) Handle(ctx context.Context, req *cotal.Request) (any, error) {
	result, failure := r.handle(ctx, req)
	if failure != nil {
		r.config.Log.Warn("failed", "command", req.Command.Name, "caller", req.Caller.ID, "code", failure.Code, "outcome", failure.Outcome,
			"error", failure.Message)
		return nil, failure
	}
	return result, nil
}

func (r *Runner) handle(ctx context.Context, req *cotal.Request) (json.RawMessage, *ep.Error) {
	in := request{Command: req.Command.Name, Args: req.Args, Caller: req.Caller.ID, Key: req.Key}
	if len(in.Args) == 0 {
		in.Args = json.RawMessage("null")
	}
	if req.Target != nil {
		in.Target = req.Target.Caller().ID
	}
	var full <-chan time.Time // accepted work waits without limit; a call is refused before its caller gives up
	if deadline, ok := ctx.Deadline(); ok {
		if in.Deadline = deadline.UnixMilli(); req.Command.Class == wire.ClassEphemeral {
			full = time.After(min(time.Until(deadline)/2, placeWait))
		}
	}
	place := r.places.Ask(req.Caller.ID)
	defer place.Release()
	if failure := r.enter(ctx, place, full); failure != nil {
		return nil, failure
	}
	if r.config.Lines {
		return r.request(ctx, in, func(report json.RawMessage) { _ = req.Progress(ctx, report) }) // only actions report progress
	}
	return r.run(ctx, in, req.Ended())
}

func (r *Runner) enter(ctx context.Context, place *turns.Ticket, full <-chan time.Time) *ep.Error {
	select {
	case <-place.Granted():
		return nil
	default:
	}
	select {
	case <-place.Granted():
		return nil
	case <-full:
		return ep.Refuse(ep.ResourceExhausted, "the program is busy with %d requests", r.config.Max)
	case <-ctx.Done():
		return late(ctx, ep.NotExecuted)
	}
}

// request is what a program receives: as one line, or through its arguments, input and environment.
type request struct {
	ID       uint64          `json:"id"`
	Command  string          `json:"command"`
	Args     json.RawMessage `json:"args"`
	Caller   string          `json:"caller"`
	Target   string          `json:"target,omitzero"`
	Key      string          `json:"key"`
	Deadline int64           `json:"deadline,omitzero"`
}

// stated fills in the defaults of an error that the program wrote. The default outcome is executed.
func stated(e *ep.Error) *ep.Error {
	code, outcome, message := e.Code, e.Outcome, cmp.Or(e.Message, "the program has failed")
	if !code.Valid() {
		if code != "" {
			message = fmt.Sprintf("%s (its code %.64q is neither in the error catalog nor a reverse-DNS name)", message, code)
		}
		code = ep.Internal
	}
	if outcome != ep.NotExecuted && outcome != ep.Unknown {
		outcome = ep.Executed
	}
	return ep.Errorf(code, outcome, "%s", message)
}

// trim removes surrounding white space, and the byte order mark with which PowerShell and .NET begin their output.
func trim(output []byte) []byte { return bytes.TrimSpace(bytes.TrimPrefix(output, []byte("\uFEFF"))) }

func late(ctx context.Context, outcome ep.Outcome) *ep.Error {
	if errors.Is(ctx.Err(), context.DeadlineExceeded) {
		return ep.Errorf(ep.DeadlineExceeded, outcome, "the program has not answered in time")
	}
	return ep.Errorf(ep.Cancelled, outcome, "the request was cancelled before the program answered")
}

func tooLarge(outcome ep.Outcome) *ep.Error {
	return ep.Errorf(ep.ResourceExhausted, outcome, "the program has written more than %d bytes", MaxAnswer)
}

// notStarted logs err and returns a generic error, so that the caller does not see local paths.
func (r *Runner) notStarted(err error) *ep.Error {
	r.config.Log.Error("not started", "error", err)
	return ep.Refuse(ep.Unavailable, "the program cannot be started")
}
