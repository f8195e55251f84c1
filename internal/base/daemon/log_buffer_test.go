package daemon

import (
	"io"
	"testing"
	"testing/synctest"
	"time"
)

func TestLogBufferDropsAndCounts(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		reader, writer := io.Pipe()
		b := NewLogBuffer(writer)
		const lines = 1 + bufferedLines + 5
		for range lines {
			_, _ = b.Write([]byte("line\n"))
			synctest.Wait()
		}
		if flushed := b.Close(time.Second); flushed || b.Dropped() != 5 {
			t.Errorf("blocked: got flushed %t, %v dropped, want false, 5", flushed, b.Dropped())
		}
		reader.Close()
		if <-b.done; b.Dropped() != lines {
			t.Errorf("closed: got %v dropped, want %d", b.Dropped(), lines)
		}
	})
}
