package main

import (
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// leastEvery is the shortest interval of --watch, because each round queries every server.
const leastEvery = waitFlag(time.Second)

// check refuses flags that contradict each other.
func (c *doctorCmd) check(a *app) error {
	live := a.firstGiven("server", "creds", "context", "tlsca", "tlscert", "tlskey", "tlsfirst", "timeout", "save", "watch", "every",
		"address", "active", "active-creds")
	if c.From != "" && live != "" {
		return exit.Usage(fmt.Errorf("--from does not go with --%s: a snapshot is checked without a connection", live), "leave one of them out")
	}
	if err := checkCounts(a.given["servers"], c.Servers, c.Cluster); err != nil {
		return err
	}
	for _, name := range sorted.Keys(c.Address) {
		if err := checkAddress(name, c.Address[name]); err != nil {
			return err
		}
	}
	switch {
	case a.given["every"] && !c.Watch:
		return exit.Usage(errors.New("--every without --watch"), "add --watch")
	case c.Every < leastEvery:
		return exit.Usage(fmt.Errorf("--every, got %s, want at least %s", c.Every.duration(), leastEvery.duration()), "")
	case c.Watch && c.Output == doctor.FormatJUnit:
		return exit.Usage(errors.New("--watch does not go with -o junit, which is a single report; use -o text or -o json"), "")
	}
	return nil
}

// finish prints a report and returns its exit code as an error.
func (c *doctorCmd) finish(a *app, r *doctor.Report) error {
	o := doctor.Render{Format: c.Output, Verbose: c.Verbose}
	if isTerminal(a.stdout) {
		o.Color = colors(a.stdout, os.Getenv)
		o.Width, _ = terminalSize(a.stdout, os.Getenv)
	}
	if err := r.Write(a.stdout, o); err != nil {
		return err
	}
	return exitWith(r.ExitCode())
}

// exitWith returns an error that sets the exit code and prints nothing, or nil for code 0.
func exitWith(code int) error {
	if code == exit.CodeClean {
		return nil
	}
	return &exit.Error{Code: code}
}
