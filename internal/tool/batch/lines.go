// Package batch reads JSON lines from a file or stream in groups ("rounds"), and reports each line's result. The caller interprets them.
// Start in lines.go.
package batch

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"time"
	"unicode/utf8"

	"github.com/cotalctl/cotalctl/internal/base/problem"
	"github.com/cotalctl/cotalctl/internal/base/source"
)

// Limits of the input.
const (
	MaxLine    = 64 << 10  // bytes
	MaxFile    = 256 << 20 // bytes; a stream has no limit
	roundLines = 4096
	roundBytes = 8 << 20
)

// Line is a line that is not blank.
type Line struct {
	Pos  problem.Pos
	Text []byte // one JSON object, unless Err is set
	Err  error
}

// Lines yields each line of r as soon as it is complete. A byte order mark selects the encoding, and CR, LF or CRLF ends a line. A read
// error is yielded as the last line.
func Lines(name string, r io.Reader) iter.Seq[Line] {
	return func(yield func(Line) bool) {
		in := bufio.NewReader(source.Decoded(r))
		var text []byte
		for number, afterCR := 1, false; ; {
			c, err := in.ReadByte()
			pos := problem.Pos{File: name, Line: number, Col: 1}
			switch {
			case err != nil && !errors.Is(err, io.EOF):
				yield(Line{Pos: pos, Err: &problem.Problem{Pos: pos, What: "cannot be read: " + err.Error()}})
				return
			case c == '\n' && afterCR:
			case err != nil || c == '\n' || c == '\r':
				text = bytes.TrimPrefix(text, []byte("\uFEFF")) // any line may have a BOM, because files may have been joined
				if len(bytes.TrimSpace(text)) > 0 && !yield(Line{pos, text, check(pos, text)}) || err != nil {
					return
				}
				number, text = number+1, nil
			case len(text) <= MaxLine+utf8.UTFMax:
				text = append(text, c)
			}
			afterCR = c == '\r'
		}
	}
}

const hintLines = `write each command as one JSON object on one line, such as {"command": "provision space", "space": "main"}`

// check validates a line. Its errors never quote the line, because the user may have named a secret file by mistake.
func check(pos problem.Pos, text []byte) error {
	at := func(offset int, what, hint string) error {
		pos.Col += utf8.RuneCount(text[:max(0, offset)])
		return &problem.Problem{Pos: pos, What: what, Hint: hint}
	}
	if len(text) > MaxLine {
		return at(0, fmt.Sprintf("line has more than %d bytes", MaxLine), `put large parameters into a file, and name it with "params"`)
	}
	if i := bytes.IndexAny(text, "\x00\uFFFD"); i >= 0 {
		return at(i, "line is not UTF-8", "save it as UTF-8, or as UTF-16 with a byte order mark")
	}
	if object := bytes.TrimLeft(text, " \t"); object[0] != '{' {
		return at(len(text)-len(object), "line is not a JSON object", hintLines)
	}
	if syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(text, &struct{}{})); ok {
		return at(int(syntax.Offset)-1, "line is not JSON: "+syntax.Error(), hintLines)
	}
	return nil
}

// Rounds groups the lines of a file.
func Rounds(lines iter.Seq[Line]) iter.Seq[[]Line] {
	return func(yield func([]Line) bool) {
		var r round
		for line := range lines {
			if r.add(line) {
				if !yield(r.lines) {
					return
				}
				r = round{}
			}
		}
		if len(r.lines) > 0 {
			yield(r.lines)
		}
	}
}

type round struct {
	lines []Line
	bytes int
}

func (r *round) add(l Line) (full bool) {
	r.lines, r.bytes = append(r.lines, l), r.bytes+len(l.Text)
	return len(r.lines) == roundLines || r.bytes >= roundBytes
}

// A round takes the lines that arrive within gatherTime of its first line. A stream is idle after idleTime without a line.
const (
	gatherTime = 20 * time.Millisecond
	idleTime   = 100 * time.Millisecond
)

// Stream groups a stream's lines into rounds without waiting for a full round. It yields an empty round when the stream becomes idle.
func Stream(ctx context.Context, lines iter.Seq[Line]) iter.Seq[[]Line] {
	return func(yield func([]Line) bool) {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		queue := readAhead(ctx, lines)
		var r round
		var due <-chan time.Time
		for open := true; open; {
			var line Line
			select {
			case <-ctx.Done():
				return
			case <-due:
			case line, open = <-queue:
				if len(r.lines) == 0 {
					due = time.After(gatherTime)
				}
				if open && !r.add(line) {
					continue
				}
			}
			if !yield(r.lines) {
				return
			}
			if due = nil; len(r.lines) > 0 {
				r, due = round{}, time.After(idleTime)
			}
		}
	}
}

func readAhead(ctx context.Context, lines iter.Seq[Line]) <-chan Line {
	queue := make(chan Line, 512)
	go func() {
		defer close(queue)
		for line := range lines {
			select {
			case queue <- line:
			case <-ctx.Done():
				return
			}
		}
	}()
	return queue
}
