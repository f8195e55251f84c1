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

// lastWrite is how long the writes of a stream that has ended may still take.
const lastWrite = 200 * time.Millisecond

// buffers are shared, so that a stream that waits for events holds none.
var buffers = sync.Pool{New: func() any { return new([]byte) }}

// sse writes one stream and its pings.
type sse struct {
	ctx     context.Context
	w       http.ResponseWriter
	control *http.ResponseController
	timeout time.Duration
	close   func() // the response must not be touched after the handler has returned

	mu sync.Mutex // of writes
}

func openSSE(ctx context.Context, w http.ResponseWriter, limits Limits) *sse {
	h := w.Header()
	h.Set("Content-Type", "text/event-stream")
	h.Set("Cache-Control", "no-cache, no-store, no-transform")
	h.Set("X-Accel-Buffering", "no") // for nginx
	ctx, cancel := context.WithCancel(ctx)
	s := &sse{ctx: ctx, w: w, control: http.NewResponseController(w), timeout: limits.WriteTimeout}
	var running sync.WaitGroup
	running.Go(func() { s.ping(limits.Ping) })
	running.Go(func() {
		<-ctx.Done()
		_ = s.control.SetWriteDeadline(time.Now().Add(lastWrite)) // it ends a write that is blocked
	})
	s.close = func() {
		cancel()
		running.Wait()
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

// send writes items, and then last, at once.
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
	if err := s.ctx.Err(); err != nil { // the line above may have undone the deadline of the end
		_ = s.control.SetWriteDeadline(time.Now().Add(lastWrite))
		return err
	}
	if _, err := s.w.Write(text); err != nil {
		return err
	}
	return s.control.Flush()
}

// appendItem leaves out an id that no Last-Event-ID header could bring back, and quotes such a session in a comment.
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
