// Package session is one side of a session (§13.6): a private, ordered stream of frames in both directions, with a bounded window.
// Package cotal and the manager are built on it.
package session

import (
	"context"
	"io"
	"slices"
	"sync"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/wake"
	"github.com/cotalctl/cotalctl/wire"
	"github.com/cotalctl/cotalctl/wire/ep"
)

// Session is an open session. It is safe for concurrent use.
type Session struct {
	side    Side
	claims  *wire.SessionGrant
	nc      *nats.Conn
	subject string // this side publishes here

	heard    chan struct{} // closed by the first message of the other side
	ended    chan struct{} // closed when the session has an end reason
	released chan struct{} // closed after the connection is closed and the plane was told
	closeErr error         // the plane's answer

	mu        sync.Mutex
	changed   wake.Broadcast // sent when a frame arrives, the window opens, or the session ends
	peer      peerKind
	in        inbox
	sent      count
	confirmed uint64 // frames that the other side has taken
	told      uint64 // frames taken by this side, as last reported to the peer
	dropped   uint64 // bytes that a drop frame has yet to report
	overflow  int    // dropped messages of the connection that have been counted
	buffered  uint64 // messages that have arrived since it dropped a further one
	reason    string
	endTaken  bool
}

// peerKind says what the peer's messages have shown.
type peerKind int

const (
	unheard peerKind = iota
	plain            // it sends frames without the flow header
	counting
)

// Send sends a frame. If the window is full, it sends nothing and returns resource-exhausted: see [Session.Wait].
func (s *Session) Send(f Frame) error {
	if !f.valid() || f.Kind == End {
		return ep.AsReceived(ep.Refuse(ep.BadRequest, "a frame must be data (1 to %d bytes), ready, resize (to a positive size) or drop", MaxData))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.blocked(); err != nil {
		return err
	}
	s.publish(f)
	return nil
}

// SendOrDrop sends data of any length and never waits. Data that does not fit the window is dropped, and its size is reported in a Drop
// frame before anything else is sent.
func (s *Session) SendOrDrop(data []byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for part := range slices.Chunk(data, MaxData) {
		if s.blocked() != nil {
			s.dropped += uint64(len(part))
		} else {
			s.publish(Frame{Kind: Data, Data: part})
		}
	}
}

// Wait returns nil when the window has room for a frame.
func (s *Session) Wait(ctx context.Context) error {
	for {
		s.mu.Lock()
		err, changed := s.blocked(), s.changed.Next()
		s.mu.Unlock()
		if ep.CodeOf(err) != ep.ResourceExhausted {
			return err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Receive returns the next frame, which frees a place in the window. The last frame is an [End] with its reason; io.EOF follows it.
func (s *Session) Receive(ctx context.Context) (Frame, error) {
	for {
		f, changed, err := s.take()
		if changed == nil {
			return f, err
		}
		select {
		case <-changed:
		case <-ctx.Done():
			return Frame{}, ctx.Err()
		}
	}
}

// take returns the next frame or, if there is none, a channel to wait on.
func (s *Session) take() (Frame, <-chan struct{}, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f, ok := s.in.pop()
	switch {
	case ok:
		s.confirm()
		return f, nil, nil
	case s.reason == "":
		return f, s.changed.Next(), nil
	case s.endTaken:
		return f, nil, io.EOF
	}
	s.endTaken = true
	return Frame{Kind: End, Reason: s.reason}, nil, nil
}

// Done is closed when the session has ended. Frames may still wait to be received.
func (s *Session) Done() <-chan struct{} { return s.ended }

// Close is [Session.End] with the reason closed.
func (s *Session) Close(ctx context.Context) error { return s.End(ctx, wire.EndClosed) }

// End ends the session and sends the reason to the peer, unless it has ended already. It returns when the plane has revoked both credentials.
func (s *Session) End(ctx context.Context, reason string) error {
	if !slices.Contains(reasons, reason) {
		return ep.AsReceived(ep.Refuse(ep.BadRequest, "reason must be one of %v, not %.40q", reasons, reason))
	}
	s.finish(reason, true)
	select {
	case <-s.released:
		return s.closeErr
	case <-ctx.Done():
		return ctx.Err()
	}
}

// finish ends the session; the first reason wins. The last drop frame and the end frame are sent even if the window is full.
func (s *Session) finish(reason string, tell bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.reason != "" {
		return
	} else if tell {
		s.reportDropped()
		s.publish(Frame{Kind: End, Reason: reason})
	}
	s.reason = reason
	close(s.ended)
	s.changed.Send()
}

// flowOf returns the totals of a message. For a plain peer it counts them itself, with the messages that were missed before this one. The
// caller holds the lock.
func (s *Session) flowOf(msg *nats.Msg, missed uint64) (flow, bool) {
	if f, ok := parseFlow(msg.Header.Get(flowHeader)); ok {
		s.peer = counting
		return f, true
	}
	f := parseFrame(msg.Data)
	if s.peer == counting || s.peer == unheard && f.Kind == "" || len(msg.Data) == 0 {
		return flow{}, false
	}
	if f.Kind == "" { // the reader learns that something is missing
		missed++
	}
	s.peer = plain
	return flow{sent: count{s.in.got.frames + missed + 1, s.in.got.bytes + uint64(len(f.Data)) + f.Bytes}}, true
}

// reopen frees the window of a plain peer, which confirms nothing. Its frames are in flight until the broker has them.
func (s *Session) reopen() {
	for {
		s.mu.Lock()
		sent, changed := s.sent.frames, s.changed.Next()
		due, over := s.peer == plain && sent > s.confirmed, s.peer == counting || s.reason != ""
		s.mu.Unlock()
		switch {
		case over:
			return
		case !due:
			<-changed
		case s.nc.FlushTimeout(beat) != nil:
			time.Sleep(greetPause)
		default:
			s.mu.Lock()
			s.confirmed = max(s.confirmed, sent)
			if s.blocked() == nil {
				s.reportDropped()
			}
			s.changed.Send()
			s.mu.Unlock()
		}
	}
}

// arrive handles a message from the peer, and reports false if it ignores it.
func (s *Session) arrive(msg *nats.Msg) bool {
	overflow, _ := msg.Sub.Dropped() // -1 once the connection is closed
	var f Frame
	s.mu.Lock()
	flow, ok := s.flowOf(msg, s.missedBefore(overflow))
	if !ok {
		s.mu.Unlock()
		return false
	}
	if s.reason == "" {
		f = s.in.add(flow.sent, msg.Data)
		s.confirmed = min(max(s.confirmed, flow.taken), s.sent.frames)
		if s.blocked() == nil {
			s.reportDropped()
		}
		s.confirm()
		s.changed.Send()
	}
	s.mu.Unlock()
	if f.Kind == End {
		s.finish(f.Reason, false)
	}
	return true
}

// The methods below need the lock.

// bufferSize has room for the frames and confirmations of a window.
func (s *Session) bufferSize() uint64 { return 2*s.in.window + 16 }

// missedBefore returns how many dropped messages to count before the one that arrives. They came after a whole buffer of others.
func (s *Session) missedBefore(overflow int) uint64 {
	if overflow <= s.overflow {
		return 0
	}
	s.buffered++
	if s.buffered < s.bufferSize() {
		return 0
	}
	missed := overflow - s.overflow
	s.overflow, s.buffered = overflow, 0
	return uint64(missed)
}

func (s *Session) blocked() error {
	if s.reason != "" {
		return ep.AsReceived(ep.Refuse(ep.FailedPrecondition, "the session has ended: %s", s.reason))
	} else if s.sent.frames-s.confirmed >= s.in.window {
		return errFull
	}
	return nil
}

var errFull = ep.AsReceived(ep.Refuse(ep.ResourceExhausted, "the window of the session is full"))

func (s *Session) reportDropped() {
	if s.dropped > 0 {
		s.publish(Frame{Kind: Drop, Bytes: s.dropped})
		s.dropped = 0
	}
}

// confirm tells the other side when half the window has become free.
func (s *Session) confirm() {
	if s.reason == "" && s.in.taken()-s.told >= (s.in.window+1)/2 {
		s.publish(Frame{})
	}
}

// publish sends a frame; for the zero Frame it sends only the flow header. If that fails, the peer sees the gap in the next header.
func (s *Session) publish(f Frame) {
	if f.Kind == "" && (s.peer == plain || s.peer == unheard && s.side.Serving) { // it would take an empty message for a broken frame
		return
	}
	if s.peer == plain {
		s.changed.Send()
	}
	var payload []byte
	if f.Kind != "" {
		payload, _ = ep.Marshal(f) // cannot fail: f is valid
		s.sent = count{s.sent.frames + 1, s.sent.bytes + uint64(len(f.Data)) + f.Bytes}
	}
	s.told = s.in.taken()
	_ = s.nc.PublishMsg(&nats.Msg{Subject: s.subject, Data: payload, Header: nats.Header{flowHeader: {flow{s.sent, s.told}.String()}}})
}
