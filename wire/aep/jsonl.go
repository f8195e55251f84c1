package aep

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/go-json-experiment/json/jsontext"
)

// DefaultMaxLine is the default for Reader.MaxLine, in bytes.
const DefaultMaxLine = 1 << 20

// Causes of a LineError, beside those of Parse.
var (
	ErrLongLine = errors.New("the line is too long")
	ErrTorn     = errors.New("the input ends inside an event")
)

// LineError reports a line that is not a valid event. The Reader can continue after it.
type LineError struct {
	Line int // the first line is 1
	Err  error
}

// Error returns the number of the line and the cause.
func (e *LineError) Error() string { return fmt.Sprintf("line %d: %v", e.Line, e.Err) }

// Unwrap returns the cause.
func (e *LineError) Unwrap() error { return e.Err }

// Reader reads the JSONL binding (AEP-0003 §3.1). It tolerates blank lines, CRLF and a byte order mark.
type Reader struct {
	MaxLine int // in bytes, without the line ending; 0 means DefaultMaxLine
	Skipped int // counts the lines skipped because of their AEP version

	in       *bufio.Reader
	pending  []byte // bytes of the current line, unless it is too long
	length   int    // bytes read of the current line
	reported int    // value of length when this unfinished line was last reported
	ended    int    // number of complete lines read
	line     int
	offset   int64
}

// NewReader returns a Reader of in.
func NewReader(in io.Reader) *Reader { return &Reader{in: bufio.NewReaderSize(in, 64<<10)} }

// Line returns the number of the line that Next returned last, from 1.
func (r *Reader) Line() int { return r.line }

// Offset returns the number of bytes consumed. A later Reader can resume there.
func (r *Reader) Offset() int64 { return r.offset }

// Next returns the next event, a *LineError, io.EOF, or an error of the input.
//
// The first line with an unsupported AEP version yields a LineError with ErrVersion; later ones are skipped silently.
// A last line that is cut off gives ErrTorn once. If the input grows after that or after io.EOF, Next goes on where it was.
func (r *Reader) Next() (*Event, error) {
	for {
		text, err := r.readLine()
		if err == nil && len(text) == 0 {
			continue
		}
		if err != nil && err != ErrLongLine && err != ErrTorn {
			return nil, err
		}
		var e *Event
		if err == nil {
			if e, err = Parse(text); err == nil {
				return e, nil
			}
		}
		if errors.Is(err, ErrVersion) {
			if r.Skipped++; r.Skipped > 1 {
				continue
			}
		}
		if err == ErrLongLine {
			err = fmt.Errorf("%w: the limit is %d bytes", err, r.limit())
		}
		return nil, &LineError{r.line, err}
	}
}

func (r *Reader) limit() int { return cmp.Or(r.MaxLine, DefaultMaxLine) }

// readLine returns a line without the white space around it. It is valid until the next call.
func (r *Reader) readLine() ([]byte, error) {
	const mark = "\uFEFF"
	most := r.limit() + len(mark+"\r\n")
	err := bufio.ErrBufferFull
	for err == bufio.ErrBufferFull {
		var part []byte
		part, err = r.in.ReadSlice('\n')
		if r.length += len(part); r.length <= most {
			r.pending = append(r.pending, part...)
		}
	}
	if err != nil && (err != io.EOF || r.length == r.reported) {
		return nil, err
	}
	r.line = r.ended + 1
	text := trimSpace(bytes.TrimPrefix(r.pending, []byte(mark)))
	long := r.length > most || len(text) > r.limit()
	switch {
	case err == nil:
		r.ended++
	case long:
		r.reported = r.length
		return nil, ErrLongLine
	case len(text) > 0 && isUnfinished(text):
		r.reported = r.length
		return nil, ErrTorn
	}
	r.offset += int64(r.length)
	r.pending, r.length, r.reported = r.pending[:0], 0, 0
	if long {
		return nil, ErrLongLine
	}
	return text, nil
}

// isUnfinished reports whether more bytes could make text a JSON value.
func isUnfinished(text []byte) bool {
	_, err := jsontext.NewDecoder(bytes.NewBuffer(text)).ReadValue()
	return errors.Is(err, io.ErrUnexpectedEOF)
}

// Writer writes the JSONL binding. Several goroutines may use one.
type Writer struct {
	mu  sync.Mutex
	out io.Writer
}

// NewWriter returns a Writer to out. Open a file with O_APPEND if other processes write to it too.
func NewWriter(out io.Writer) *Writer { return &Writer{out: out} }

// Write writes e and its newline in one call, so that a reader of the file never sees a partial event.
func (w *Writer) Write(e *Event) error {
	if e.line == nil {
		return errors.New("the event has no bytes: make it with New or Parse")
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	_, err := w.out.Write(append(slices.Clip(e.line), '\n'))
	return err
}
