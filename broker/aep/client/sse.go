package client

import (
	"bufio"
	"bytes"
	"fmt"
	"io"
	"iter"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/wire/aep"
)

// MaxLine is the size of the longest line of a stream that is read.
const MaxLine = 16 << 20

// message is the data of a server-sent event, or a comment. The SSE fields event and id are ignored, because the data repeats them.
type message struct {
	text    []byte
	comment bool
}

// messages parses text/event-stream. A last message without its closing blank line is dropped, as the format requires.
func messages(r io.Reader) iter.Seq2[message, error] {
	return func(yield func(message, error) bool) {
		lines := bufio.NewScanner(r)
		lines.Buffer(make([]byte, 64<<10), MaxLine)
		lines.Split(wholeLines)
		var data []byte
		for lines.Scan() {
			field, value, _ := bytes.Cut(lines.Bytes(), []byte(":"))
			value = bytes.TrimPrefix(value, []byte(" "))
			switch {
			case len(lines.Bytes()) == 0:
				if len(data) > 0 && !yield(message{text: data[:len(data)-1]}, nil) {
					return
				}
				data = nil
			case len(field) == 0:
				if !yield(message{text: bytes.Clone(value), comment: true}, nil) {
					return
				}
			case len(data)+len(value) > MaxLine:
				yield(message{}, bufio.ErrTooLong)
				return
			case string(field) == "data":
				data = append(append(slices.Grow(data, len(value)+1), value...), '\n')
			}
		}
		if err := lines.Err(); err != nil {
			yield(message{}, err)
		}
	}
}

// wholeLines drops an incomplete last line, because a truncated cursor would look like a valid one.
func wholeLines(data []byte, _ bool) (int, []byte, error) { return bufio.ScanLines(data, false) }

// exhausted parses the comment "replay-exhausted {session} {epoch}:{seq}". A session name may contain spaces.
func exhausted(comment string) (aep.Position, bool) {
	rest, ok := strings.CutPrefix(comment, "replay-exhausted ")
	space := strings.LastIndexByte(rest, ' ')
	if !ok || space < 0 {
		return aep.Position{}, false
	}
	p := aep.Position{Session: rest[:space]}
	_, err := fmt.Sscanf(rest[space+1:], "%d:%d", &p.Epoch, &p.Seq)
	return p, err == nil
}
