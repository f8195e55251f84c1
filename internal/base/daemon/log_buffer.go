package daemon

import (
	"bytes"
	"io"
	"sync/atomic"
	"time"
)

const bufferedLines = 4096

// LogBuffer is a writer that never blocks. If its output is too slow, it drops lines and counts them.
type LogBuffer struct {
	lines   chan []byte // a nil line stops the writing goroutine
	done    chan struct{}
	dropped atomic.Uint64
}

// NewLogBuffer writes to out until Close.
func NewLogBuffer(out io.Writer) *LogBuffer {
	b := &LogBuffer{lines: make(chan []byte, bufferedLines), done: make(chan struct{})}
	go func() {
		defer close(b.done)
		for line := <-b.lines; line != nil; line = <-b.lines {
			if _, err := out.Write(line); err != nil {
				b.dropped.Add(1)
			}
		}
	}()
	return b
}

// Write queues one line, which must not be empty.
func (b *LogBuffer) Write(line []byte) (int, error) {
	select {
	case b.lines <- bytes.Clone(line):
	default:
		b.dropped.Add(1)
	}
	return len(line), nil
}

// Dropped is the number of lost lines. It is 0 for a nil buffer.
func (b *LogBuffer) Dropped() float64 {
	if b == nil {
		return 0
	}
	return float64(b.dropped.Load())
}

// Close waits up to wait for the queued lines to be written, and reports whether they were.
func (b *LogBuffer) Close(wait time.Duration) bool {
	go func() { b.lines <- nil }()
	select {
	case <-b.done:
		return true
	case <-time.After(wait):
		return false
	}
}
