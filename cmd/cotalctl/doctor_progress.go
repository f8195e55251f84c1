package main

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"unicode"
)

// progressLine is one line of a terminal that is rewritten in place. Its methods may be called from several goroutines.
type progressLine struct {
	mu      sync.Mutex
	w       io.Writer
	columns int // 0 if w is not a terminal; nothing is written then
	last    string
}

// tell shows "done of known: what". known is 0 if the total is unknown.
func (p *progressLine) tell(done, known int, what string) {
	if p.columns == 0 {
		return
	}
	of := ""
	if known > 0 {
		of = fmt.Sprintf(" of %d", known)
	}
	line := []rune(strings.Map(printable, fmt.Sprintf("cotalctl: %d%s: %s", done, of, what)))
	text := string(line[:min(len(line), p.columns-1)]) // a full line would wrap, and could not be rewritten
	p.mu.Lock()
	defer p.mu.Unlock()
	if text != p.last {
		fmt.Fprintf(p.w, "\r%s\x1b[K", text)
		p.last = text
	}
}

// end removes the line.
func (p *progressLine) end() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.last != "" {
		fmt.Fprint(p.w, "\r\x1b[K")
		p.last = ""
	}
}

func printable(r rune) rune {
	if unicode.IsPrint(r) {
		return r
	}
	return '?'
}

// progressOf returns a progress line for w, which stays silent unless w is a terminal with cursor control.
func progressOf(w io.Writer, env func(string) string) *progressLine {
	p := &progressLine{w: w}
	if steers(w, env) {
		p.columns, _ = terminalSize(w, env)
	}
	return p
}
