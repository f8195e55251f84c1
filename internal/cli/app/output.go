package app

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"sync/atomic"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
	"github.com/cotalctl/cotalctl/internal/tool/explain/decision"
)

// Output is a writer that remembers its first error. Most printing code ignores write errors, so a full disk would otherwise truncate the
// result with exit code 0.
type Output struct {
	To  io.Writer
	err atomic.Pointer[error]
}

// Write implements io.Writer.
func (o *Output) Write(p []byte) (int, error) {
	n, err := o.To.Write(p)
	if err != nil {
		o.err.CompareAndSwap(nil, &err)
	}
	return n, err
}

// Complete returns the command's error, or an error saying that the output is truncated.
func (o *Output) Complete(err error) error {
	failed := o.err.Load()
	if failed == nil || err != nil && !errors.Is(err, *failed) && !errors.Is(err, exit.ErrFindings) {
		return err
	}
	return exit.Failed(fmt.Errorf("the result is incomplete: %w", *failed),
		"write it elsewhere, or free some space, and run it again; the command's changes are kept")
}

// Unwrapped is the writer behind a stream. A child process that gets it can use the terminal.
func Unwrapped(w io.Writer) io.Writer {
	if o, ok := w.(*Output); ok {
		return o.To
	}
	return w
}

// FileOf is the file behind a stream, or nil.
func FileOf(w io.Writer) *os.File {
	f, _ := Unwrapped(w).(*os.File)
	return f
}

// Screen is standard output. Text for a pipe is wrapped only if COLUMNS asks for it.
func (a *App) Screen() textfmt.Screen {
	s := textfmt.Screen{Writer: a.Stdout, Color: Colors(a.Stdout, os.Getenv)}
	if IsTerminal(a.Stdout) || os.Getenv("COLUMNS") != "" {
		s.Width, _ = TerminalSize(a.Stdout, os.Getenv)
	}
	return s
}

// Print writes a result as JSON, or else calls text.
func (a *App) Print(asJSON bool, result any, text func()) error {
	if asJSON {
		return WriteJSON(a.Stdout, result)
	}
	text()
	return nil
}

// Decide prints a decision. The caller sets the exit code.
func (a *App) Decide(d decision.Decision, asJSON bool) error {
	return a.Print(asJSON, d.Document(), func() { d.Write(a.Screen()) })
}

// FindingsIf returns the error for exit code 3 if found is true, else nil.
func FindingsIf(found bool) error {
	if found {
		return exit.ErrFindings
	}
	return nil
}

// WriteJSON prints one indented JSON value and a line end.
func WriteJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	enc.SetIndent("", "  ")
	return enc.Encode(v)
}

// PrintLines prints untrusted lines, with secrets redacted and control characters escaped.
func PrintLines(w io.Writer, lines ...string) {
	for _, line := range lines {
		fmt.Fprintln(w, textfmt.Escape(problem.Redact(line)))
	}
}

// Escaped is a writer that escapes control characters other than line breaks, for text that may contain names of files.
type Escaped struct{ To io.Writer }

// Write implements io.Writer.
func (e Escaped) Write(p []byte) (int, error) {
	_, err := io.WriteString(e.To, strings.Join(slice.Map(strings.Split(string(p), "\n"), textfmt.Escape), "\n"))
	return len(p), err
}

// ListedTitle is the longest title in a list, in characters.
const ListedTitle = 60

// ResultText formats JSON on one line, with a space after each colon and comma, and with control characters escaped.
func ResultText(data json.RawMessage) string {
	var compact bytes.Buffer
	if json.Compact(&compact, data) != nil {
		return "null" // data is empty
	}
	var text strings.Builder
	quoted, escape := false, false
	for _, r := range compact.String() {
		if r >= 0x7f && r <= 0x9f { // JSON escapes only the lower control characters
			fmt.Fprintf(&text, `\u%04x`, r)
			continue
		}
		if text.WriteRune(r); !quoted && (r == ':' || r == ',') {
			text.WriteByte(' ')
		}
		quoted, escape = quoted != (r == '"' && !escape), r == '\\' && !escape
	}
	return text.String()
}

// JSONLine returns a value as one line of JSON that is safe for a terminal.
func JSONLine(value any) string {
	data, _ := json.Marshal(value) // cannot fail for strings, numbers and validated parts
	return ResultText(data)
}
