package cotalcmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/cotalctl/cotalctl/cotal"
	"github.com/cotalctl/cotalctl/cotal/program"
	"github.com/cotalctl/cotalctl/internal/base/daemon"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/wire/ep"
)

type ServeCmd struct {
	clientFlags
	flags.OutputFlag
	Lines   bool           `help:"Start the program once, and exchange one JSON object per line with it."`
	Max     int            `default:"64" help:"Requests that the program gets at once. Default: 64." placeholder:"N"`
	Grace   flags.WaitFlag `help:"Time that the program gets after SIGTERM when its action is cancelled. With --lines, it gets a line instead, and only if this is given. Default: 10s." placeholder:"DURATION"`
	Program []string       `arg:"" passthrough:"partial" help:"The program and its first arguments."`
}

func (ServeCmd) Help() string {
	return "Runs the program for each request, with the command as its last argument and the arguments as JSON on standard input. " +
		"COTAL_CALLER, COTAL_TARGET, COTAL_KEY and COTAL_DEADLINE are set. What it prints is the answer; an exit code other than 0 is a failure. " +
		"It serves until Ctrl-C. When its credential is refused, it goes on with a renewed file or with its secret, and otherwise exits 3.\n\n" +
		app.Examples("cotalctl endpoint add com.acme.dice roll -o dice.creds", `cotalctl serve --creds dice.creds -- sh -c 'echo "{\"rolled\": 4}"'`)
}

func (c *ServeCmd) Run(a *app.App) error {
	if c.Program[0] == "--" {
		c.Program = c.Program[1:]
	}
	if len(c.Program) == 0 || c.Max < 1 {
		return exit.Usage(errors.New("a program must follow --, and --max must be at least 1"), "cotalctl serve --help")
	}
	// Catch SIGPIPE instead of ignoring it: the program would inherit an ignored signal, and its pipelines need it.
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	log := daemon.NewLogBuffer(a.Stderr)
	defer log.Close(app.QuietWait)
	runner, err := program.Start(program.Config{Args: c.Program, Lines: c.Lines, Max: c.Max, Grace: c.Grace.Duration(), Stderr: programLog(a, log),
		Log: slog.New(slog.NewTextHandler(log, nil))})
	if err != nil {
		return exit.Failed(err, "give an executable file after --, such as ./dice.sh; a script needs chmod +x")
	}
	defer runner.Close()
	warn := func(err error) { fmt.Fprintln(log, "cotalctl: warning:", textfmt.Clean(err.Error())) }
	announced := false
	return c.stay(a.Ctx, a, warn, func(conn *cotal.Conn, ready func()) error {
		ctx, cancel := c.bounded(a)
		defer cancel()
		s, err := conn.Serve(ctx, nil)
		if err != nil {
			return err
		}
		s.Authorize(ep.Child, cotal.AsRecorded)
		s.Authorize(ep.Ledger, cotal.AsRecorded)
		commands := runner.Serve(s)
		return runService(a.Ctx, s, func() {
			if ready(); !announced {
				announced = true
				c.announce(a, s, commands)
			}
		})
	})
}

// programLog returns the real standard error if it is a file, so that the program writes to it directly and can detect a terminal.
func programLog(a *app.App, log io.Writer) io.Writer {
	if f := app.FileOf(a.Stderr); f != nil {
		return f
	}
	return log
}

// runService runs a service, and calls ready once it listens.
func runService(ctx context.Context, s *cotal.Service, ready func()) error {
	ended := make(chan error, 1)
	go func() { ended <- s.Run(ctx) }()
	select {
	case err := <-ended:
		return err
	case <-s.Ready():
		ready()
		return <-ended
	}
}

func (c *ServeCmd) announce(a *app.App, s *cotal.Service, commands []string) {
	if !c.JSON() {
		fmt.Fprintf(a.Stdout, "%s serves %s\n", s.Endpoint, strings.Join(commands, ", "))
		return
	}
	_ = app.WriteJSON(a.Stdout, map[string]any{"schema": "cotalctl/serve/v1", "endpoint": s.Endpoint, "instanceId": s.Self.Instance,
		"epoch": s.Self.Epoch, "commands": commands}) // output.complete reports a failed write
}
