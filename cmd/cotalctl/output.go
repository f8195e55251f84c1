package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/tool/explain/decision"
)

// output is a writer that remembers its first error. Most printing code ignores write errors, so a full disk would otherwise truncate the
// result with exit code 0.
type output struct {
	to  io.Writer
	err error
}

// Write implements io.Writer.
func (o *output) Write(p []byte) (int, error) {
	n, err := o.to.Write(p)
	if o.err == nil {
		o.err = err
	}
	return n, err
}

// complete returns the command's error, or an error saying that the output is truncated.
func (o *output) complete(err error) error {
	if o.err == nil || err != nil && !errors.Is(err, o.err) && !errors.Is(err, exit.ErrFindings) {
		return err
	}
	return exit.Failed(fmt.Errorf("the result is incomplete: %w", o.err),
		"write it elsewhere, or free some space, and run it again; what the command changed stays changed")
}

// fileOf is the file behind a stream, or nil.
func fileOf(w io.Writer) *os.File {
	if o, ok := w.(*output); ok {
		w = o.to
	}
	f, _ := w.(*os.File)
	return f
}

// screen is standard output. Text for a pipe is wrapped only if COLUMNS asks for it.
func (a *app) screen() textfmt.Screen {
	s := textfmt.Screen{Writer: a.stdout, Color: colors(a.stdout, os.Getenv)}
	if isTerminal(a.stdout) || os.Getenv("COLUMNS") != "" {
		s.Width, _ = terminalSize(a.stdout, os.Getenv)
	}
	return s
}

// print writes a result as JSON, or else calls text.
func (a *app) print(asJSON bool, result any, text func()) error {
	if asJSON {
		return writeJSON(a.stdout, result)
	}
	text()
	return nil
}

// decide prints a decision. The caller sets the exit code.
func (a *app) decide(d decision.Decision, asJSON bool) error {
	return a.print(asJSON, d.Document(), func() { d.Write(a.screen()) })
}

// findingsIf returns the error for exit code 3 if found is true, else nil.
func findingsIf(found bool) error {
	if found {
		return exit.ErrFindings
	}
	return nil
}

// writeJSON prints one indented JSON value and a line end.
func writeJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

// printLines prints untrusted lines, with secrets redacted and control characters escaped.
func printLines(w io.Writer, lines ...string) {
	for _, line := range lines {
		fmt.Fprintln(w, escaped(problem.Redact(line)))
	}
}
