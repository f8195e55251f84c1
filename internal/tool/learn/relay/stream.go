package relay

import (
	"bufio"
	"errors"
	"io"

	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

const (
	bufferSize = record.MaxBody
	maxLine    = 4 << 20 // a CONNECT holds a JWT, which can be large
)

var errProtocol = errors.New("not the NATS protocol")

// stream is one direction of a connection. It flushes before each read, so it adds no delay, and a slow receiver slows the sender. It
// ignores write errors: the opposite direction detects the closed peer after reading all that the peer sent.
type stream struct {
	in  *bufio.Reader
	out *bufio.Writer
}

func newStream(from io.Reader, to io.Writer) *stream {
	s := &stream{out: bufio.NewWriterSize(to, bufferSize)}
	s.in = bufio.NewReaderSize(flushFirst{from, s}, bufferSize)
	return s
}

type flushFirst struct {
	from io.Reader
	s    *stream
}

func (f flushFirst) Read(p []byte) (int, error) {
	f.s.flush()
	return f.from.Read(p)
}

func (s *stream) flush()         { _ = s.out.Flush() }
func (s *stream) write(p []byte) { _, _ = s.out.Write(p) }

// line reads a control line with its ending. It is valid until the next read.
func (s *stream) line() ([]byte, error) {
	var long []byte
	for len(long) < maxLine {
		part, err := s.in.ReadSlice('\n')
		if err == nil && long == nil {
			return part, nil
		}
		if long = append(long, part...); !errors.Is(err, bufio.ErrBufferFull) {
			return long, err
		}
	}
	return nil, errProtocol
}

// pass forwards n bytes.
func (s *stream) pass(n int) error {
	for n > 0 {
		part, err := s.in.Peek(min(n, max(s.in.Buffered(), 1)))
		if err != nil {
			return err
		}
		s.write(part)
		_, _ = s.in.Discard(len(part)) // cannot fail: the bytes are buffered
		n -= len(part)
	}
	return nil
}
