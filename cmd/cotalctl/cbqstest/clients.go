package cbqstest

import (
	"context"
	"crypto/ed25519"
	"testing"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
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

	t testing.TB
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
func (r *Raw) Read() (cbqs.ServerFrame, error) {
	ctx, cancel := context.WithTimeout(r.t.Context(), Patience)
	defer cancel()
	_, message, err := r.Conn.Read(ctx)
	if err != nil {
		return nil, err
	}
	return cbqs.DecodeServer(message)
}
