// Package batchcmd is cotalctl batch. It runs commands of several families.
package batchcmd

import (
	"bytes"
	"cmp"
	"fmt"
	"io"
	"os"
	"runtime"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/source"
	"github.com/cotalctl/cotalctl/internal/cli/app"
	"github.com/cotalctl/cotalctl/internal/cli/flags"
	"github.com/cotalctl/cotalctl/internal/core/space"
	"github.com/cotalctl/cotalctl/internal/tool/batch"
	"github.com/cotalctl/cotalctl/internal/tool/state"
)

type BatchCmd struct {
	File        string `arg:"" help:"File of JSON lines; - is standard input, where each line is answered as it arrives."`
	Plan        bool   `help:"Print what would change and change nothing."`
	StopOnError bool   `help:"Run the lines in order, and stop at the first that fails or is refused."`
	Creds       string `group:"Connection:" type:"path" help:"System credential that may push account JWTs. Default: the directory's." placeholder:"FILE"`
	flags.DirFlag
	flags.ServerFlags `set:"server_help=Server URLs. Default: the broker that runs on the directory, else those that it remembers, else an embedded one."`
	flags.FitFlags
}

func (BatchCmd) Help() string {
	return app.Examples(`echo '{"command": "provision space", "space": "main"}' > spaces.jsonl`, "cotalctl batch spaces.jsonl") + "\n\n" +
		"A line names a command and a space, and has the arguments and flags of that command as keys: provision space, provision principal, " +
		"provision endpoint, mint, revoke, principal activate, principal retire or endpoint add. A second run does only what is missing. " +
		"See cotalctl explain batch."
}

func (c *BatchCmd) Run(a *app.App) error {
	access := state.Owns
	if c.onlyRevokes() {
		access = state.Revokes
	}
	return c.Use(a, flags.Need{Access: access, Plan: c.Plan, Paths: []*string{&c.File, &c.Creds}}, c.run)
}

// onlyRevokes reports whether the batch is a regular file with nothing but revocations. Those need no lease of a shared state.
func (c *BatchCmd) onlyRevokes() bool {
	data, err := source.ReadFileUpTo(c.File, batch.MaxFile) // it leaves a pipe unread
	if err != nil || c.File == source.StdinPath {
		return false
	}
	for line := range batch.Lines(c.File, bytes.NewReader(data)) {
		if l, _ := parseBatchLine(line); l.result.Command != "revoke" { // the run reports what is wrong with a line
			return false
		}
	}
	return true
}

func (c *BatchCmd) run(a *app.App) error {
	if err := c.FitFlags.Check(a); err != nil {
		return err
	}
	servers, err := c.Resolve(a, c.Servers, c.Cluster)
	if err != nil {
		return err
	}
	// Heap ballast: the live heap is so small that GC would take a fifth of the time. The pages are never touched, so they cost no memory.
	defer runtime.KeepAlive(make([]byte, 64<<20))
	notes := &batchNotes{to: a.Stderr, line: app.ProgressOf(a.Stderr, os.Getenv)}
	// quiet discards the output of the individual commands.
	quiet := &app.App{Ctx: a.Ctx, Stdout: io.Discard, Stderr: notes, Now: a.Now, Rand: a.Rand, Files: a.Files, Given: a.Given, Plane: a.Plane,
		Work: a.Work}
	r := &batchRun{BatchCmd: c, app: quiet, servers: servers, shared: space.NewBatch(quiet.Env()), report: &batch.Report{Out: a.Stdout}}
	defer r.shared.Rest()
	rounds, total := batch.Stream(a.Ctx, batch.Lines("stdin", a.Stdin)), 0
	if c.File != source.StdinPath {
		data, err := a.Files.Read(c.File, batch.MaxFile)
		if err != nil {
			return err
		}
		if total, err = r.checkFile(batch.Lines(c.File, bytes.NewReader(data))); err != nil {
			return err
		}
		rounds = batch.Rounds(batch.Lines(c.File, bytes.NewReader(data)))
	}
	began, stop := time.Now(), notes.progress(r.report, total)
	r.run(rounds)
	stop()
	tally := r.report.Tally()
	fmt.Fprintf(a.Stderr, "cotalctl: %s\n", tally.Summary(time.Since(began)))
	if tally.Untold {
		fmt.Fprintln(a.Stderr, "cotalctl: note: the changes are saved in the directory, but no running server has them yet")
	}
	return cmp.Or(a.Ctx.Err(), tally.Err, tally.Exit())
}

// batchNotes lets several goroutines share standard error with a progress line.
type batchNotes struct {
	mu   sync.Mutex
	to   io.Writer
	line *app.ProgressLine
}

// Write clears the progress line, then writes p.
func (n *batchNotes) Write(p []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.line.End()
	return n.to.Write(p)
}

// progress reports until stop is called. On a terminal it updates one line; elsewhere it prints a line every few seconds if there was
// progress.
func (n *batchNotes) progress(report *batch.Report, total int) (stop func()) {
	every, of := 5*time.Second, ""
	if n.line.Columns > 0 {
		every = 200 * time.Millisecond
	}
	if total > 0 {
		of = fmt.Sprintf(" of %d", total)
	}
	done := make(chan struct{})
	var wait sync.WaitGroup
	wait.Go(func() {
		for last := 0; ; {
			select {
			case <-done:
				n.line.End()
				return
			case <-time.After(every):
			}
			tally := report.Tally()
			n.mu.Lock()
			if n.line.Tell(tally.Lines(), total, tally.String()); n.line.Columns == 0 && tally.Lines() > last {
				fmt.Fprintf(n.to, "cotalctl: %d%s: %s\n", tally.Lines(), of, tally)
			}
			n.mu.Unlock()
			last = tally.Lines()
		}
	})
	return func() { close(done); wait.Wait() }
}
