package snapshot

import (
	"io"
	"time"
)

// The server gives a snapshot up when no chunk is acknowledged for five seconds. So while the store takes nothing, a chunk is put aside
// and acknowledged at a slow pace. With chunks of 128 KiB that is 16 MiB, which last four minutes.
const (
	bufferedChunks = 128
	stallPace      = 2 * time.Second
)

// buffer passes chunks on to a writer that may stall.
type buffer struct {
	pace    time.Duration
	chunks  chan []byte
	written chan struct{} // a token for each chunk
	pending int
	done    chan struct{}
	err     error // once done
}

func newBuffer(w io.Writer, size int, pace time.Duration) *buffer {
	b := &buffer{pace: pace, chunks: make(chan []byte, size), written: make(chan struct{}, size), done: make(chan struct{})}
	go func() {
		defer close(b.done)
		for chunk := range b.chunks {
			if _, b.err = w.Write(chunk); b.err != nil {
				return
			}
			b.written <- struct{}{}
		}
	}()
	return b
}

// add returns when all chunks are written, or when the pace is over and there is room for one more.
func (b *buffer) add(chunk []byte) error {
	b.chunks <- chunk
	b.pending++
	for paced := time.After(b.pace); b.pending > 0 && (paced != nil || b.pending == cap(b.chunks)); {
		select {
		case <-b.written:
			b.pending--
		case <-paced:
			paced = nil
		case <-b.done:
			return b.err
		}
	}
	return nil
}

// close waits for the writer.
func (b *buffer) close() error {
	close(b.chunks)
	<-b.done
	return b.err
}
