package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"
)

// commandTarget is the upper limit for the CPU time of cotalctl mint.
const commandTarget = 60 * time.Millisecond

// commandFigures are the processor times of whole processes.
type commandFigures struct {
	version, mint sample
}

// command is the built tool with a space of its own.
type command struct {
	dir     string // contains the binary, its space and its output
	subject *subject
}

// measureCommand runs commands in alternation, each in a process of its own, as a script does.
func measureCommand(ctx context.Context, s *subject) (f commandFigures, err error) {
	dir, err := os.MkdirTemp("", "bench-")
	if err != nil {
		return f, err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(dir)) }()
	c := command{dir: dir, subject: s}
	if err := c.prepare(ctx); err != nil {
		return f, err
	}
	f.version.name, f.mint.name = "baseline: `cotalctl version`", "`cotalctl mint`"
	for round := range s.commands + 1 {
		for _, w := range []struct {
			args []string
			to   *sample
		}{
			{[]string{"version"}, &f.version},
			{[]string{"mint", s.profile.Name, "--space", s.space, "--dir", c.path("space"), "-f", c.path("params.json"), "-o", c.path("out.creds")}, &f.mint},
		} {
			took, err := c.run(ctx, w.args...)
			if err != nil {
				return f, err
			}
			if round > 0 { // round 0 is a warm-up
				w.to.add(took)
			}
		}
	}
	return f, nil
}

func (c command) path(name string) string { return filepath.Join(c.dir, name) }

// prepare builds the tool, makes a space with it, and writes the parameters of the holder.
func (c command) prepare(ctx context.Context) error {
	if err := c.build(ctx, "cotalctl", "github.com/cotalctl/cotalctl/cmd/cotalctl"); err != nil {
		return err
	}
	params, err := json.Marshal(c.subject.params)
	if err != nil {
		return err
	}
	if err := os.WriteFile(c.path("params.json"), params, 0o600); err != nil {
		return err
	}
	_, err = c.run(ctx, "provision", "space", c.subject.space, "--dir", c.path("space"))
	return err
}

// build uses the Makefile's flags, to measure the released binary and to reuse the build cache.
func (c command) build(ctx context.Context, name, pkg string) error {
	build := exec.CommandContext(ctx, "go", "build", "-trimpath", "-o", c.path(name), pkg)
	build.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := build.CombinedOutput(); err != nil {
		return fmt.Errorf("go build: %w: %s", err, out)
	}
	return nil
}

// run runs one command and returns its CPU time.
func (c command) run(ctx context.Context, args ...string) (time.Duration, error) {
	var errs bytes.Buffer
	cmd := exec.CommandContext(ctx, c.path("cotalctl"), args...)
	cmd.Stderr = &errs
	if err := cmd.Run(); err != nil {
		return 0, fmt.Errorf("cotalctl %s: %w: %s", args[0], err, errs.Bytes())
	}
	return cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime(), nil
}

func (f figures) commandTable(b *bytes.Buffer) {
	b.WriteString("\n## A command\n\nThe table shows the CPU time, user plus system, of a whole cotalctl process. The baseline only starts, parses its arguments and prints.\n\n| what | CPU, ms | 10th to 90th percentile, ms | runs |\n|---|---:|---|---:|\n")
	millisRows(b, f.command.version, f.command.mint)
	got := f.command.mint.median()
	fmt.Fprintf(b, "\nTarget: a mint takes less than %.0f ms of CPU. Got %s ms: **%s**.\n", commandTarget.Seconds()*1000, millis(got), verdict(got < commandTarget))
}
