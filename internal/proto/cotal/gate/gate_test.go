package gate

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cotal/exchange"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestCertifyKeepsThePin(t *testing.T) {
	folder, now := t.TempDir(), time.Now()
	first := natstest.Must(Certify(folder, "a.example", now))(t)
	last := first
	for _, c := range []struct {
		name, host string
		at         time.Time
		reissued   bool
	}{
		{"the same host", "a.example", now, false},
		{"another host", "b.example", now, true},
		{"an address", "127.0.0.1", now, true},
		{"in its last year", "127.0.0.1", now.AddDate(9, 6, 0), true},
	} {
		next := natstest.Must(Certify(folder, c.host, c.at))(t)
		leaf := next.Config.Certificates[0].Leaf
		natstest.OK(t, leaf.VerifyHostname(c.host))
		if reissued := !leaf.Equal(last.Config.Certificates[0].Leaf); reissued != c.reissued || next.Pin != first.Pin {
			t.Errorf("%s: got reissued %v and the pin %s, want %v and %s", c.name, reissued, next.Pin, c.reissued, first.Pin)
		}
		last = next
	}
	natstest.OK(t, os.WriteFile(first.KeyFile, []byte("damaged"), 0o600))
	if _, err := Certify(folder, "a.example", now); err == nil {
		t.Error("a damaged key was replaced, which changes the pin")
	}
}

func TestServe(t *testing.T) {
	broker := natstest.Must(server.NewServer(&server.Options{Host: "127.0.0.1", Port: -1, NoSigs: true}))(t)
	broker.Start()
	defer broker.Shutdown()
	if !broker.ReadyForConnections(natstest.Patience) {
		t.Fatal("the server has not started")
	}
	own := natstest.Must(Certify(t.TempDir(), "space.example", time.Now()))(t)
	other := natstest.Must(Certify(t.TempDir(), "space.example", time.Now()))(t)
	listener := natstest.Must(net.Listen("tcp", "127.0.0.1:0"))(t)
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var serving sync.WaitGroup
	serving.Go(func() { Serve(ctx, listener, broker.Addr().String(), own.Config) })
	connect := func(options ...nats.Option) (*nats.Conn, error) {
		return nats.Connect(listener.Addr().String(), append(options, nats.NoReconnect(), nats.Timeout(natstest.Patience))...)
	}

	for _, pin := range []string{other.Pin, ""} {
		if _, err := connect(nats.Secure(exchange.Pinned(pin))); !errors.Is(err, exchange.ErrPin) {
			t.Errorf("with the pin %q: got %v, want ErrPin", pin, err)
		}
	}
	if _, err := connect(); !errors.As(err, new(*tls.CertificateVerificationError)) {
		t.Errorf("without a pin: got %v, want a demand for TLS, and a certificate that no CA has signed", err)
	}

	nc := natstest.Must(connect(nats.Secure(exchange.Pinned(own.Pin))))(t)
	defer nc.Close()
	natstest.Must(nc.Subscribe("echo", func(m *nats.Msg) { _ = m.Respond(m.Data) }))(t) // the request fails without an answer
	if answer := natstest.Must(nc.Request("echo", []byte("hello"), natstest.Patience))(t); string(answer.Data) != "hello" {
		t.Errorf("got %q, want hello", answer.Data)
	}
	stop()
	serving.Wait()
	natstest.Until(t, "the connection to close", nc.IsClosed)
}
