//go:build integration

package cbqsd_test

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"testing"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/cbqstest"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/wire/cbqs"
)

// socketRig is a broker with rate limits so high that tests do not reach them.
type socketRig struct {
	*cbqstest.Space
	broker *cbqstest.Instance
}

func newSocketRig(t *testing.T, edit ...func(*cbqstest.Config)) socketRig {
	t.Helper()
	s := cbqstest.New(t, cbqstest.Options{})
	s.SetParam("cbqs.max_append_bytes_per_sec", 1<<30)
	s.SetParam("cbqs.max_delivered_bytes_per_sec", 1<<30)
	s.SetParam("cbqs.max_message_bytes", cbqs.MaxPayloadBytes)
	return socketRig{s, s.Serve(edit...)}
}

// socketPeer is a client that can also write raw bytes beneath the WebSocket. Its receive buffer is small, so that it fills quickly.
type socketPeer struct {
	*specSession
	tls   net.Conn
	pings int
}

// stranger connects, and opens no session.
func (r socketRig) stranger(t *testing.T) *socketPeer {
	t.Helper()
	p := new(socketPeer)
	web := &http.Transport{DialTLSContext: func(ctx context.Context, network, address string) (_ net.Conn, err error) {
		if p.tls, err = (&tls.Dialer{Config: r.Policy.TLS}).DialContext(ctx, network, address); err == nil {
			err = p.tls.(*tls.Conn).NetConn().(*net.TCPConn).SetReadBuffer(128 << 10)
		}
		return p.tls, err
	}}
	conn, _, err := websocket.Dial(t.Context(), r.broker.Endpoint, &websocket.DialOptions{
		HTTPClient:     &http.Client{Transport: web},
		OnPingReceived: func(context.Context, []byte) bool { p.pings++; return true },
	})
	natstest.OK(t, err)
	p.specSession = &specSession{specConn: &specConn{t: t, raw: cbqstest.NewRaw(t, conn)}}
	t.Cleanup(func() { p.tls.(*tls.Conn).NetConn().Close() }) // TLS would wait for a broker that does not read
	return p
}

// holder connects, and opens a session with all verbs.
func (r socketRig) holder(t *testing.T, st *cbqstest.Stream) *socketPeer {
	t.Helper()
	p := r.stranger(t)
	p.specSession = p.open(st.Grant())
	return p
}

func (p *socketPeer) fill(records, payloadBytes int) {
	p.t.Helper()
	for range records {
		p.send(&cbqs.Append{Payload: make([]byte, payloadBytes)})
	}
	for range records {
		nextFrame[*cbqs.Response](p)
	}
}

// replay opens a cursor at the first record, and takes its Ok and its CreditShort, which must come in that order.
func (p *socketPeer) replay() (subscription, request cbqs.ID) {
	p.t.Helper()
	open := replayFrom(1)
	request = p.send(open)
	nextFrame[*cbqs.Response](p)
	nextFrame[*cbqs.DeliveryState](p)
	return open.SubscriptionID, request
}

// next returns the oldest frame that the test has not taken yet.
func (p *socketPeer) next() cbqs.ServerFrame {
	p.t.Helper()
	return p.wait(func(cbqs.ServerFrame) bool { return true })
}

func nextFrame[F cbqs.ServerFrame](p *socketPeer) F {
	p.t.Helper()
	frame := p.next()
	f, ok := frame.(F)
	if !ok {
		p.t.Fatalf("got %T %.200v, want %T", frame, frame, f)
	}
	return f
}

// quiet fails if a frame comes before the answer to an append, which takes a commit.
func (p *socketPeer) quiet() {
	p.t.Helper()
	id := p.send(&cbqs.Append{})
	if got := nextFrame[*cbqs.Response](p); got.RequestID != id {
		p.t.Fatalf("got the answer to another request: %+v", got)
	}
}

// closed reads to the end of the connection, and checks the close frame.
func (p *socketPeer) closed(status websocket.StatusCode, reason string) {
	p.t.Helper()
	for {
		if _, err := p.raw.Read(); err != nil {
			if got, _ := errors.AsType[websocket.CloseError](err); got != (websocket.CloseError{Code: status, Reason: reason}) {
				p.t.Fatalf("got %v, want the close %d, %q", err, status, reason)
			}
			return
		}
	}
}

func (p *socketPeer) writeBelow(data ...byte) {
	p.t.Helper()
	_, err := p.tls.Write(data)
	natstest.OK(p.t, err)
}
