package snapshot

import (
	"io"
	"time"
)

// The server aborts a snapshot if no chunk is acknowledged for five seconds. While the destination is blocked, chunks are therefore buffered and
// acknowledged slowly. With 128 KiB chunks the buffer is 16 MiB and lasts four minutes.
const (
	bufferedChunks = 128
	stallPace      = 2 * time.Second
)

// buffer passes chunks on to a writer that may stall.
type buffer struct {
	pace    time.Duration
	chunks  chan []byte
	written chan struct{} // receives one signal for each chunk that was written
	pending int
	done    chan struct{}
	err     error // valid once done is closed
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

// add queues a chunk. It returns when all chunks are written, or after b.pace if the buffer has room for another.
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
