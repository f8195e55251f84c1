package relay

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/tool/learn/record"
)

const patience = natstest.Patience

func startServer(t *testing.T, config string) *server.Server {
	path := filepath.Join(t.TempDir(), "nats.conf")
	natstest.OK(t, os.WriteFile(path, []byte("listen: \"127.0.0.1:-1\"\n"+config), 0o600))
	return natstest.StartConfigured(t, path)
}

func start(t *testing.T, address string, tls connect.TLS) *Relay {
	r := must.Get(Start(t.Context(), Options{Server: address, TLS: tls, Record: record.New(record.Options{}), Timeout: patience}))
	t.Cleanup(r.Close)
	return r
}

func dial(t *testing.T, r *Relay, opts ...nats.Option) *nats.Conn {
	nc := must.Get(nats.Connect(r.LoginURL(), append(opts, nats.Timeout(patience), nats.NoReconnect(), connect.Quiet())...))
	t.Cleanup(nc.Close)
	return nc
}

func TestTraffic(t *testing.T) {
	t.Parallel()
	s := startServer(t, `authorization {timeout: 60, users: [{user: ann, password: secret, permissions: {publish: {deny: "no"}}}]}`)
	r := start(t, "ann:secret@"+s.Addr().String(), connect.TLS{})
	nc := dial(t, r, nats.Name("app"))
	_, err := nc.QueueSubscribe("echo", "q", func(m *nats.Msg) { _ = m.RespondMsg(&nats.Msg{Header: m.Header, Data: m.Data}) })
	natstest.OK(t, err)
	sent := &nats.Msg{Subject: "echo", Header: nats.Header{"A": {strings.Repeat("h", 100_000)}},
		Data: bytes.Repeat([]byte("SUB x 1\r\n"), 1e5)}
	got, err := nc.RequestMsg(sent, patience)
	natstest.OK(t, err)
	if !bytes.Equal(got.Data, sent.Data) || got.Header.Get("A") != sent.Header.Get("A") {
		t.Error("the message was changed")
	}
	natstest.OK(t, nc.Publish("no", nil))
	_, _ = nc.Request("void", nil, patience)
	nc.Close()
	r.Drain(patience)
	want := record.Seen{Programs: []record.Program{{Client: record.Client{Name: "app", User: "ann", Lang: "go"}, Connections: 1,
		Login: record.Login{Types: []string{"STANDARD"}, Accounts: []string{"$G"}},
		Operations: []record.Operation{
			{Kind: record.Publish, Subject: "echo", Count: 1, Request: true, Inbox: "_INBOX", Answer: record.Answered},
			{Kind: record.Publish, Subject: "no", Count: 1, Refused: 1},
			{Kind: record.Publish, Subject: "void", Count: 1, Request: true, Inbox: "_INBOX", Answer: record.Nobody},
			{Kind: record.Reply, Subject: "_INBOX.>", Count: 1, Inbox: "_INBOX", Served: record.Subscription{Subject: "echo", Queue: "q"}},
			{Kind: record.Subscribe, Subject: "echo", Count: 1, Queue: "q", Heard: true},
			{Kind: record.Inbox, Subject: "_INBOX.>", Count: 1, Inbox: "_INBOX", Heard: true},
		}}}}
	if d := cmp.Diff(want, r.options.Record.Seen(), cmpopts.IgnoreFields(record.Operation{}, "Example")); d != "" {
		t.Error(d)
	}
}

func TestTLSAndNonce(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	natstest.OK(t, natstest.WriteCertificate(dir, "127.0.0.1"))
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	user, _ := nkeys.CreateUser()
	public, _ := user.PublicKey()
	for setting, tls := range map[string]connect.TLS{
		"":                      {CA: cert},
		"handshake_first: true": {CA: cert},
		"handshake_first: on":   {CA: cert, First: true},
		fmt.Sprintf("verify: true, ca_file: %q", cert): {CA: cert, Cert: cert, Key: key},
	} {
		s := startServer(t, fmt.Sprintf("tls {cert_file: %q, key_file: %q, timeout: 60\n%s}\nauthorization {timeout: 60, users: [{nkey: %s}]}",
			cert, key, setting, public))
		r := start(t, s.Addr().String(), tls)
		dial(t, r, nats.Nkey(public, user.Sign)).Close()
		r.Drain(patience)
		if seen := r.options.Record.Seen(); seen.Programs[0].User != public || seen.Partial != nil {
			t.Errorf("%s: got %+v", setting, seen)
		}
		if _, err := Start(t.Context(), Options{Server: s.Addr().String()}); !strings.Contains(fmt.Sprint(err), "certificate") {
			t.Errorf("%s: with an unknown authority got %v", setting, err)
		}
	}
	_, err := Start(t.Context(), Options{Server: "tls://" + startServer(t, "").Addr().String()})
	if !strings.Contains(fmt.Sprint(err), "does not offer") {
		t.Errorf("tls:// to a plain server: got %v", err)
	}
}

func TestRawClients(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	for _, tc := range []struct{ send, answer, partial string }{
		{"connect {\"verbose\":false}\r\nsub a 1\r\npub a 2\r\nhi\r\nping\r\n", "MSG a 1 2\r\nhi\r\nPONG\r\n", ""}, // after the half-close
		{"", "", ""},
		{"\x16\x03\x01", "", "requires TLS"},
		{"GET / HTTP/1.1\r\n", "", "WebSocket"},
		{"\x10\x0c\x00\x04MQTT", "", "MQTT"},
		{"PUB a b c d\r\n", "", "not the NATS client protocol"},
		{"PUB a 99999999\r\n", "", "Maximum Payload"},
	} {
		r := start(t, s.Addr().String(), connect.TLS{})
		conn := must.Get(net.Dial("tcp", r.listener.Addr().String()))
		_, _ = io.WriteString(conn, tc.send)
		_ = conn.(*net.TCPConn).CloseWrite()
		answer, _ := io.ReadAll(conn)
		_ = conn.Close()
		r.Drain(patience)
		partial := strings.Join(r.options.Record.Seen().Partial, "\n")
		if !strings.Contains(string(answer), tc.answer) || !strings.Contains(partial, tc.partial) || tc.partial == "" && partial != "" {
			t.Errorf("%q: answer %q, partial %q", tc.send, answer, partial)
		}
	}
}

func TestServerGoesAway(t *testing.T) {
	t.Parallel()
	s := startServer(t, "")
	r := start(t, s.Addr().String(), connect.TLS{})
	dial(t, r)
	if open := r.Drain(0); open != 1 {
		t.Errorf("%d connections are open, want 1", open)
	}
	s.Shutdown()
	r.Drain(patience)
	if d := cmp.Diff([]string{"the connection to the server was lost"}, r.options.Record.Seen().Partial); d != "" {
		t.Error(d)
	}
}

func TestLoopback(t *testing.T) {
	for address, want := range map[string]string{":1": "127.0.0.1:1", "localhost:1": "127.0.0.1:1", "[::1]:1": "[::1]:1",
		"0.0.0.0:1": "", "[::]:1": "", "host.invalid:1": "", "1": "", ":65536": ""} {
		if got, err := loopback(address); got != want || (err != nil) != (want == "") {
			t.Errorf("%s: got %q and %v, want %q", address, got, err, want)
		}
	}
}
