package socket

import (
	"bytes"
	"context"
	"encoding/binary"
	"io"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/wire/cbqs"
)

const (
	// headBytes is large enough for every valid frame except an Append. The largest is an OpenSession with 4,096 lanes.
	headBytes = 34 << 10
	// appendBytes is the size of an Append frame without its payload. It ends with the payload's length.
	appendBytes = 79

	windowBytes = 8 << 20
	minWeight   = 2 << 10  // least weight of a frame, so a window holds at most 4,096 frames
	pageWeight  = 64 << 10 // weight of a ListLanes request, whose answer is far larger than the request
)

// message is a received WebSocket message. For a large message that will be refused, kept contains only the head.
type message struct {
	kept []byte
	size int64 // at most MaxFrameBytes + 1
	text bool
}

// read handles messages in order until the connection ends.
func (c *conn) read() {
	defer c.end(gone)
	for {
		c.transport.Boundary()
		c.reading.Store(true)
		kind, r, err := c.ws.Reader(context.Background())
		if err != nil {
			return
		}
		c.inMessage = true
		m, err := c.receive(kind, r)
		if err != nil {
			return
		}
		tooLarge := m.size > cbqs.MaxFrameBytes
		if !tooLarge {
			c.transport.Receiving.Clear()
			c.reading.Store(false)
		}
		if c.handle(m) != nil {
			return
		}
		if tooLarge { // discard the rest after answering; the message's deadline still applies
			if _, err := io.Copy(io.Discard, r); err != nil {
				return
			}
		}
		if c.inMessage = false; c.buffer.Cap() > 4*headBytes {
			c.buffer = bytes.Buffer{}
		}
	}
}

// receive reads a message up to the first byte over the limit. Memory grows with the bytes received, not with the announced length.
func (c *conn) receive(kind websocket.MessageType, r io.Reader) (message, error) {
	c.buffer.Reset()
	size, err := c.buffer.ReadFrom(io.LimitReader(r, headBytes))
	if err == nil && size == headBytes {
		var kept, dropped int64
		if request, payload := appendHead(c.buffer.Bytes()); request != nil && payload <= cbqs.MaxPayloadBytes && c.isOpen(request.SessionID) {
			kept, err = c.buffer.ReadFrom(io.LimitReader(r, appendBytes+payload-size))
		}
		if err == nil {
			dropped, err = io.Copy(io.Discard, io.LimitReader(r, cbqs.MaxFrameBytes+1-size-kept))
		}
		size += kept + dropped
	}
	return message{kept: c.buffer.Bytes(), size: size, text: kind != websocket.MessageBinary}, err
}

// appendHead decodes the start of an Append. It returns the request without its payload and the announced payload length, or nil if data is
// not an Append.
func appendHead(data []byte) (request *cbqs.Request, payloadBytes int64) {
	if len(data) < appendBytes {
		return nil, 0
	}
	var head [appendBytes]byte
	copy(head[:appendBytes-4], data)
	frame, _ := cbqs.DecodeClient(head[:])
	if request, ok := frame.(*cbqs.Request); ok {
		if _, ok := request.Body.(*cbqs.Append); ok {
			return request, int64(binary.BigEndian.Uint32(data[appendBytes-4:]))
		}
	}
	return nil, 0
}

// decode decodes m. Even if only the start of m was kept, an error has the code that DecodeClient would return for the whole message.
func (m message) decode() (cbqs.ClientFrame, error) {
	switch {
	case m.size > cbqs.MaxFrameBytes:
		return nil, cbqs.Errorf(cbqs.FrameTooLarge, "a frame may have at most %d bytes", cbqs.MaxFrameBytes)
	case m.text:
		return nil, cbqs.Errorf(cbqs.MalformedFrame, "a message must be binary, not text")
	case int64(len(m.kept)) == m.size:
		return cbqs.DecodeClient(m.kept)
	}
	switch request, payload := appendHead(m.kept); {
	case request == nil: // only an Append can be this long, so the head gives the same error as the whole message
		return cbqs.DecodeClient(m.kept)
	case payload > cbqs.MaxPayloadBytes && appendBytes+payload <= m.size:
		return nil, cbqs.Errorf(cbqs.MessageTooLarge, "the payload has %d bytes; the limit is %d", payload, cbqs.MaxPayloadBytes)
	case appendBytes+payload != m.size:
		return nil, cbqs.Errorf(cbqs.MalformedFrame, "the payload has %d bytes, but the frame announced %d", m.size-appendBytes, payload)
	}
	return nil, errNotOpen
}

// handle waits for room in the window, then dispatches a message. It fails only if the connection has ended.
func (c *conn) handle(m message) error {
	c.frames.Add(1)
	frame, err := m.decode()
	weight := max(int64(len(m.kept)), minWeight)
	if request, ok := frame.(*cbqs.Request); ok {
		if _, ok := request.Body.(*cbqs.ListLanes); ok {
			weight = pageWeight
		}
	}
	if err := c.window.Acquire(c.ctx, weight); err != nil {
		return err
	}
	switch f := frame.(type) {
	case *cbqs.Request:
		c.request(f, weight)
		return nil
	case *cbqs.OpenSession:
		err = c.openSession(f, weight)
	case *cbqs.CompleteSession:
		err = c.completeSession(f, weight)
	}
	if err != nil {
		refusal := c.refusal(cbqs.RequestIDOf(m.kept), err)
		c.mu.Lock()
		defer c.mu.Unlock()
		c.send(item{frame: refusal, weight: weight, payer: c.namedSession(m.kept)})
	}
	return nil
}

// namedSession looks up the session id at its offset in a Request, so that even a malformed request is charged to its stream.
func (c *conn) namedSession(data []byte) *session {
	const at = 2 + len(cbqs.ID{})
	if len(data) < at+len(cbqs.ID{}) {
		return nil
	}
	return c.bySession[cbqs.ID(data[at:])]
}

// onPing lets the writer goroutine send the pong. The library would end the connection if a pong had to wait 5 s behind a delivery.
func (c *conn) onPing(ctx context.Context, payload []byte) bool {
	c.pongDue.Store(new(bytes.Clone(payload)))
	c.wakeWriter()
	c.onPong(ctx, nil)
	return false
}

// onPong marks a message boundary, so that a control frame between two messages does not start the deadline of the second.
func (c *conn) onPong(context.Context, []byte) {
	if !c.inMessage {
		c.transport.Boundary()
	}
}
