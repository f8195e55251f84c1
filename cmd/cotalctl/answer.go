package main

import (
	"os"

	"github.com/cotalctl/cotalctl/internal/answer"
)

// screen is standard output. Text for a pipe is wrapped only if COLUMNS asks for it.
func (a *app) screen() answer.Screen {
	s := answer.Screen{Writer: a.stdout, Color: colors(a.stdout, os.Getenv)}
	if isTerminal(a.stdout) || os.Getenv("COLUMNS") != "" {
		s.Width, _ = terminalSize(a.stdout, os.Getenv)
	}
	return s
}

// decide prints a decision. The exit code is the caller's.
func (a *app) decide(d answer.Decision, asJSON bool) error {
	if asJSON {
		return writeJSON(a.stdout, d.Document())
	}
	d.Write(a.screen())
	return nil
}
