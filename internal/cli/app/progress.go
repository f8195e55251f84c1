package app

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"unicode"
)

// ProgressLine is one line of a terminal that is rewritten in place. Its methods may be called from several goroutines.
type ProgressLine struct {
	mu      sync.Mutex
	Out     io.Writer
	Columns int // 0 if w is not a terminal; nothing is written then
	last    string
}

// Tell shows "done of known: what". known is 0 if the total is unknown.
func (p *ProgressLine) Tell(done, known int, what string) {
	if p.Columns == 0 {
		return
	}
	of := ""
	if known > 0 {
		of = fmt.Sprintf(" of %d", known)
	}
	line := []rune(strings.Map(printable, fmt.Sprintf("cotalctl: %d%s: %s", done, of, what)))
	text := string(line[:min(len(line), p.Columns-1)]) // a full line would wrap, and could not be rewritten
	p.mu.Lock()
	defer p.mu.Unlock()
	if text != p.last {
		fmt.Fprintf(p.Out, "\r%s\x1b[K", text)
		p.last = text
	}
}

// End removes the line.
func (p *ProgressLine) End() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last != "" {
		fmt.Fprint(p.Out, "\r\x1b[K")
		p.last = ""
	}
}

func printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return '?'
}

// ProgressOf returns a progress line for w, which stays silent unless w is a terminal with cursor control.
func ProgressOf(w io.Writer, env func(string) string) *ProgressLine {
	p := &ProgressLine{Out: w}
	if Steers(w, env) {
		p.Columns, _ = TerminalSize(w, env)
	}
	return p
}
