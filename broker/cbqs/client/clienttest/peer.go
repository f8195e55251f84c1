// Package clienttest is a scripted CBQS broker on loopback. Tests use it to send wrong answers, stall or disconnect.
package clienttest

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"crypto/x509"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/coder/websocket"

	"github.com/cotalctl/cotalctl/broker/cbqs/client"
	"github.com/cotalctl/cotalctl/wire/cbqs"
	"github.com/cotalctl/cotalctl/wire/cbqs/dial"
)

// A Server is a test endpoint, with a grant that it accepts unchecked.
type Server struct {
	*httptest.Server
	Endpoint string
	Policy   dial.Policy
	Grant    *cbqs.Grant
	Holder   ed25519.PrivateKey
}

// Serve runs a handler behind TLS until the test ends.
func Serve(t testing.TB, h http.Handler) *Server {
	web := httptest.NewTLSServer(h)
	t.Cleanup(web.Close)
	roots := x509.NewCertPool()
	roots.AddCert(web.Certificate())
	holder := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize))
	return &Server{
		Server: web, Endpoint: "wss" + strings.TrimPrefix(web.URL, "https") + "/ws", Holder: holder,
		Policy: dial.Policy{AllowLoopback: true, TLS: &tls.Config{RootCAs: roots}},
		Grant: &cbqs.Grant{
			StreamID: cbqs.ID{1}, HolderKey: cbqs.KeyOf(holder), Verbs: cbqs.VerbAppend | cbqs.VerbReplay,
			Lanes: cbqs.AnyScope(), Groups: cbqs.AnyScope(), MaxAppendBytesPerSec: 1 << 20,
		},
	}
}

// Session opens a session on a new connection.
func (s *Server) Session(t testing.TB) *client.Session {
	t.Helper()
	conn, err := client.Dial(t.Context(), s.Endpoint, client.Options{Policy: s.Policy})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(conn.Close)
	session, err := conn.Open(t.Context(), s.Grant, s.Holder)
	if err != nil {
		t.Fatal(err)
	}
	return session
}

// A Script answers the requests of a connection, one after the other. Every session is admitted.
type Script func(*Peer, *cbqs.Request)

// A Peer is the broker's end of one connection.
type Peer struct {
	*websocket.Conn
	Complete cbqs.ID // the request id of the last CompleteSession
}

// ServeHTTP accepts a WebSocket, admits every session and passes each request to the script.
func (s Script) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	ws, err := websocket.Accept(w, r, nil)
	if err != nil {
		return
	}
	defer ws.CloseNow()
	ws.SetReadLimit(cbqs.MaxFrameBytes)
	p := &Peer{Conn: ws}
	for {
		_, message, err := ws.Read(context.Background())
		if err != nil {
			return
		}
		frame, _ := cbqs.DecodeClient(message)
		switch f := frame.(type) {
		case *cbqs.OpenSession:
			p.Send(&cbqs.SessionChallenge{RequestID: f.RequestID, SessionID: f.RequestID})
		case *cbqs.CompleteSession:
			p.Complete = f.RequestID
			p.Send(&cbqs.SessionOpened{RequestID: f.RequestID, SessionID: f.Proof.SessionID})
		case *cbqs.Request:
			s(p, f)
		default:
			return
		}
	}
}

// Encode encodes a frame, and panics on an error.
func Encode(f cbqs.ServerFrame) []byte {
	message, err := cbqs.EncodeServer(f)
	if err != nil {
		panic(err)
	}
	return message
}

// SendBytes sends a binary message. It ignores errors, since the client may have disconnected.
func (p *Peer) SendBytes(message []byte) {
	_ = p.Write(context.Background(), websocket.MessageBinary, message)
}

// Send sends a frame.
func (p *Peer) Send(f cbqs.ServerFrame) { p.SendBytes(Encode(f)) }

// Reply answers a request.
func (p *Peer) Reply(r *cbqs.Request, body cbqs.ResponseBody) {
	p.Send(&cbqs.Response{RequestID: r.RequestID, Body: body})
}

// Refuse refuses a request.
func (p *Peer) Refuse(r *cbqs.Request, err error) { p.Send(cbqs.Refuse(&r.RequestID, err)) }
