package endpoint

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/cotalctl/cotalctl/broker/aep/subscription"
)

// lastWrite is how long a write may still block after its stream has ended.
const lastWrite = 200 * time.Millisecond

// endWrite is how long net/http may take to mark the regular end of a stream, after the handler has returned.
const endWrite = 2 * time.Second

// buffers are shared, so that a stream that waits for events holds none.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// sse writes one stream and its pings.
type sse struct {
	ctx     context.Context
	w       http.ResponseWriter
	control *http.ResponseController
	timeout time.Duration
	close   func() // stops the goroutines, which must not use the response after the handler returns

	mu sync.Mutex // serializes writes
}

func openSSE(ctx context.Context, w http.ResponseWriter, limits Limits) *sse {
	h := w.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("Cache-Control", "no-cache, no-store, no-transform")
	h.Set("X-Accel-Buffering", "no") // stops nginx from buffering the stream
	ctx, cancel := context.WithCancel(ctx)
	s := &sse{ctx: ctx, w: w, control: http.NewResponseController(w), timeout: limits.WriteTimeout}
	var running sync.WaitGroup
	running.Go(func() { s.ping(limits.Ping) })
	running.Go(func() {
		<-ctx.Done()
		_ = s.control.SetWriteDeadline(time.Now().Add(lastWrite)) // interrupts a blocked write
	})
	s.close = func() {
		cancel()
		running.Wait()
		_ = s.control.SetWriteDeadline(time.Now().Add(endWrite)) // on a busy machine the short one has passed by now
	}
	return s
}

func (s *sse) ping(every time.Duration) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		select {
		case <-tick.C:
			_ = s.write([]byte(": ping\n\n")) // after a failure net/http ends the request's context
		case <-s.ctx.Done():
			return
		}
	}
}

// send writes items, followed by last, in a single write.
func (s *sse) send(items []subscription.Item, last []byte) error {
	buffer := buffers.Get().(*[]byte)
	defer buffers.Put(buffer)
	text := (*buffer)[:0]
	for _, item := range items {
		text = appendItem(text, item)
	}
	*buffer = append(text, last...)
	return s.write(*buffer)
}

func (s *sse) write(text []byte) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	_ = s.control.SetWriteDeadline(time.Now().Add(s.timeout))
	if err := s.ctx.Err(); err != nil { // the line above may have replaced the short deadline set when ctx ended
		_ = s.control.SetWriteDeadline(time.Now().Add(lastWrite))
		return err
	}
	if _, err := s.w.Write(text); err != nil {
		return err
	}
	return s.control.Flush()
}

// appendItem encodes an item for SSE. If the session name has control characters, it omits the id, which Last-Event-ID could not carry, and
// quotes the name in comments.
func appendItem(text []byte, item subscription.Item) []byte {
	if p := item.Exhausted; p != nil {
		session := p.Session
		if hasControl(session) {
			session = strconv.Quote(session)
		}
		return fmt.Appendf(text, ": replay-exhausted %s %d:%d\n\n", session, p.Epoch, p.Seq)
	}
	e := item.Event
	text = append(append(text, "event: "...), e.Type...)
	if e.Sequenced && !hasControl(e.Session) {
		text = append(append(text, "\nid: "...), e.Session...)
		text = strconv.AppendInt(append(text, ':'), e.Epoch, 10)
		text = strconv.AppendInt(append(text, ':'), e.Seq, 10)
	}
	return append(append(append(text, "\ndata: "...), e.Bytes()...), "\n\n"...)
}

func hasControl(text string) bool {
	return strings.ContainsFunc(text, func(r rune) bool { return r < ' ' || r == 0x7f })
}
