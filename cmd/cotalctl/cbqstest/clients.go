package cbqstest

import (
	"context"
	"crypto/ed25519"
	"testing"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/internal/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// Conn connects the Go client. The connection closes when the test ends.
func (i *Instance) Conn(t testing.TB) *client.Conn {
	t.Helper()
	conn, err := client.Dial(t.Context(), i.Endpoint, client.Options{Policy: i.space.Policy, Timeout: Patience})
	natstest.OK(t, err)
	t.Cleanup(conn.Close)
	return conn
}

// Session opens a session on a connection of its own.
func (i *Instance) Session(t testing.TB, g *cbqs.Grant, holder ed25519.PrivateKey) *client.Session {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), Patience)
	defer cancel()
	session, err := i.Conn(t).Open(ctx, g, holder)
	natstest.OK(t, err)
	return session
}

// Raw is a bare WebSocket for one goroutine. A method that returns no error ends the test if the connection fails.
type Raw struct {
	Conn *websocket.Conn

	t       testing.TB
	skipped []cbqs.ServerFrame // frames that Await skipped; Next returns them first
}

// Raw connects a bare WebSocket. It closes when the test ends.
func (i *Instance) Raw(t testing.TB) *Raw {
	t.Helper()
	conn, _, err := websocket.Dial(t.Context(), i.Endpoint, &websocket.DialOptions{HTTPClient: i.space.HTTP})
	natstest.OK(t, err)
	return NewRaw(t, conn)
}

// NewRaw wraps a WebSocket that the test has dialled itself.
func NewRaw(t testing.TB, conn *websocket.Conn) *Raw {
	conn.SetReadLimit(cbqs.MaxFrameBytes)
	t.Cleanup(func() { conn.CloseNow() })
	return &Raw{Conn: conn, t: t}
}

// Send sends one frame.
func (r *Raw) Send(frame cbqs.ClientFrame) {
	r.t.Helper()
	message, err := cbqs.EncodeClient(frame)
	natstest.OK(r.t, err)
	r.SendBytes(message)
}

// SendBytes sends one binary message.
func (r *Raw) SendBytes(message []byte) {
	r.t.Helper()
	ctx, cancel := context.WithTimeout(r.t.Context(), Patience)
	defer cancel()
	natstest.OK(r.t, r.Conn.Write(ctx, websocket.MessageBinary, message))
}

// Next returns the next frame.
func (r *Raw) Next() cbqs.ServerFrame {
	r.t.Helper()
	frame, err := r.Read()
	natstest.OK(r.t, err)
	return frame
}

// Read returns the next frame, or why the connection has ended.
func (r *Raw) Read() (frame cbqs.ServerFrame, err error) {
	if len(r.skipped) > 0 {
		frame, r.skipped = r.skipped[0], r.skipped[1:]
		return frame, nil
	}
	ctx, cancel := context.WithTimeout(r.t.Context(), Patience)
	defer cancel()
	_, message, err := r.Conn.Read(ctx)
	if err != nil {
		return nil, err
	}
	return cbqs.DecodeServer(message)
}

// Await returns the frame that answers a request, or its refusal as a *cbqs.Error. Other frames stay for Next.
func (r *Raw) Await(request cbqs.ID) (cbqs.ServerFrame, error) {
	r.t.Helper()
	var others []cbqs.ServerFrame
	defer func() { r.skipped = append(others, r.skipped...) }()
	for {
		frame := r.Next()
		if id := RequestOf(frame); id == nil || *id != request {
			others = append(others, frame)
		} else if refusal, refused := frame.(*cbqs.ErrorFrame); refused {
			return nil, &refusal.Err
		} else {
			return frame, nil
		}
	}
}

// RequestOf returns the id of the request that a frame answers, or nil.
func RequestOf(frame cbqs.ServerFrame) *cbqs.ID {
	switch f := frame.(type) {
	case *cbqs.SessionChallenge:
		return &f.RequestID
	case *cbqs.SessionOpened:
		return &f.RequestID
	case *cbqs.Response:
		return &f.RequestID
	case *cbqs.ErrorFrame:
		return f.RequestID
	}
	return nil
}

// Open opens a session, and returns its id.
func (r *Raw) Open(g *cbqs.Grant, holder ed25519.PrivateKey) cbqs.ID {
	r.t.Helper()
	session, err := r.TryOpen(g, holder)
	natstest.OK(r.t, err)
	return session
}

// TryOpen is Open for a handshake that may be refused.
func (r *Raw) TryOpen(g *cbqs.Grant, holder ed25519.PrivateKey) (cbqs.ID, error) {
	r.t.Helper()
	open := &cbqs.OpenSession{RequestID: NewID(), Grant: *g}
	r.Send(open)
	challenge, err := r.Await(open.RequestID)
	if err != nil {
		return cbqs.ID{}, err
	}
	proof, err := g.Prove(holder, challenge.(*cbqs.SessionChallenge))
	natstest.OK(r.t, err)
	complete := &cbqs.CompleteSession{RequestID: NewID(), Proof: proof}
	r.Send(complete)
	opened, err := r.Await(complete.RequestID)
	if err != nil {
		return cbqs.ID{}, err
	}
	return opened.(*cbqs.SessionOpened).SessionID, nil
}

// Do sends a request and waits for its answer, as Await does.
func (r *Raw) Do(session cbqs.ID, body cbqs.RequestBody) (cbqs.ResponseBody, error) {
	r.t.Helper()
	request := &cbqs.Request{RequestID: NewID(), SessionID: session, Body: body}
	r.Send(request)
	response, err := r.Await(request.RequestID)
	if err != nil {
		return nil, err
	}
	return response.(*cbqs.Response).Body, nil
}
