package natstest

import (
	"encoding/base64"
	"encoding/json"
	"net"
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/nats/raw"
)

// Raw is a [raw.Conn] whose errors fail the test.
type Raw struct {
	*raw.Conn
	t testing.TB
}

// Reply is what the broker sent between two operations.
type Reply = raw.Reply

// Msg is one delivered message.
type Msg = raw.Msg

// Raw connects with the credential; a refused login fails the test.
func (s *Server) Raw(t testing.TB, c Creds) *Raw {
	t.Helper()
	r, reply := s.dial(t, c)
	if len(reply.Errs) > 0 {
		t.Fatalf("login: got %v, want none", reply.Errs)
	}
	return r
}

// Login tries to connect and returns the broker's error texts, empty when it let the credential in.
func (s *Server) Login(t testing.TB, c Creds) []string {
	t.Helper()
	_, reply := s.dial(t, c)
	return reply.Errs
}

func (s *Server) dial(t testing.TB, c Creds) (*Raw, Reply) {
	t.Helper()
	return dialRaw(t, s.Addr().String(), c)
}

func dialRaw(t testing.TB, address string, c Creds) (*Raw, Reply) {
	t.Helper()
	conn := Must(net.DialTimeout("tcp", address, Patience))(t)
	t.Cleanup(func() { conn.Close() })
	r := &Raw{Must(raw.Open(conn, Patience))(t), t}
	sig := base64.RawURLEncoding.EncodeToString(c.sign(t, []byte(r.Info.Nonce)))
	connect := Must(json.Marshal(server.ClientOpts{Echo: true, Headers: true, NoResponders: true, Protocol: 1, JWT: c.JWT, Sig: sig}))(t)
	return r, r.Do("CONNECT " + string(connect))[0]
}

// SubOp is the line of a subscription; queue "" is none.
func SubOp(subject, queue, sid string) string { return raw.Sub(subject, queue, sid) }

// PubOp is the line and payload of a publish; reply "" is none.
func PubOp(subject, reply, data string) string { return raw.Pub(subject, reply, data) }

// Do returns one reply for each operation. After the broker has hung up with an error, the rest are empty.
func (r *Raw) Do(ops ...string) []Reply {
	r.t.Helper()
	replies, err := r.Conn.Do(ops...)
	if err != nil {
		r.check(replies[len(replies)-1], err)
	}
	return append(replies, make([]Reply, len(ops)-len(replies))...)
}

// Flush returns what the broker has sent since the last reply.
func (r *Raw) Flush() Reply {
	r.t.Helper()
	return r.check(r.Conn.Flush())
}

// Await reads until one more message has come and returns what was read.
func (r *Raw) Await() Reply {
	r.t.Helper()
	return r.check(r.Conn.Await())
}

// check fails the test if the connection broke and the broker did not say why.
func (r *Raw) check(reply Reply, err error) Reply {
	r.t.Helper()
	if err != nil && len(reply.Errs) == 0 {
		r.t.Fatal(err)
	}
	return reply
}
