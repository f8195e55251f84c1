package greeting_test

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
)

const patience = natstest.Patience

// secured returns a listener's TLS configuration for hosts, and a client's that trusts it.
func secured(t *testing.T, hosts ...string) (listener, client *tls.Config) {
	t.Helper()
	dir := t.TempDir()
	if err := natstest.WriteCertificate(dir, hosts...); err != nil {
		t.Fatal(err)
	}
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"))
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(filepath.Join(dir, "cert.pem"))
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	return &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}}, &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots}
}

// Open works with real servers that want TLS before INFO, after it, or not at all.
func TestOpen(t *testing.T) {
	t.Parallel()
	listener, client := secured(t, "127.0.0.1")
	for _, tt := range []struct {
		name string
		edit func(*server.Options)
		want string // the greeting that must come first; "" means either
	}{
		{"without TLS", func(*server.Options) {}, "INFO"},
		{"INFO first", func(o *server.Options) { o.TLSConfig = listener }, "INFO"},
		{"handshake_first: true", func(o *server.Options) { o.TLSConfig, o.TLSHandshakeFirst = listener, true }, "TLS"},
		{"handshake_first: auto", func(o *server.Options) {
			o.TLSConfig, o.TLSHandshakeFirst, o.TLSHandshakeFirstFallback = listener, true, server.DEFAULT_TLS_HANDSHAKE_FIRST_FALLBACK_DELAY
		}, ""},
		{"handshake_first: 1h", func(o *server.Options) {
			o.TLSConfig, o.TLSHandshakeFirst, o.TLSHandshakeFirstFallback = listener, true, time.Hour
		}, "TLS"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s := natstest.Start(t, tt.edit)
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			defer cancel()
			conn, err := greeting.Way{TLS: client}.Open(ctx, s.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			got, err := greeting.Read(conn)
			if err != nil || got.ID != s.ID() {
				t.Errorf("got %q, %v, want server %s", got.ID, err, s.ID())
			}
			if asked, err := (greeting.Way{}).Read(ctx, s.Addr().String()); err != nil || asked.ID != s.ID() {
				t.Errorf("asked without its authority: got %q, %v, want server %s", asked.ID, err, s.ID())
			}
			first := "INFO"
			if _, secured := conn.(*tls.Conn); secured {
				first = "TLS"
			}
			if tt.want != "" && first != tt.want {
				t.Errorf("what came first: got %s, want %s", first, tt.want)
			}
		})
	}
}

// Open still returns a server that sends INFO only after a handshake was tried on a second connection.
func TestOpenSlow(t *testing.T) {
	t.Parallel()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	const info = "INFO {\"server_id\":\"SLOW\"}\r\n"
	go func() {
		first, err := l.Accept()
		if err != nil {
			return
		}
		defer first.Close()
		second, err := l.Accept()
		if err != nil {
			return
		}
		defer second.Close()
		if _, err := io.ReadFull(second, make([]byte, 1)); err != nil {
			return
		}
		_, _ = io.WriteString(second, info)
		_, _ = io.WriteString(first, info)
		_, _ = io.Copy(io.Discard, first)
	}()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	conn, err := greeting.Way{}.Open(ctx, l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	got, err := greeting.Read(conn)
	if diff := cmp.Diff(greeting.Info{ID: "SLOW"}, got); diff != "" || err != nil {
		t.Error(diff, err)
	}
}

// At an IP address, a certificate for the connection's host name is accepted too.
func TestConfig(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, certificate, host, address string
		want                             bool
	}{
		{"the name that was dialed", "n1.test", "other.test", "n1.test:4222", true},
		{"another name", "n1.test", "n1.test", "n2.test:4222", false},
		{"the address that was dialed", "127.0.0.2", "n1.test", "127.0.0.2:4222", true},
		{"the host's, at an address", "n1.test", "n1.test", "127.0.0.2:4222", true},
		{"another's, at an address", "n2.test", "n1.test", "127.0.0.2:4222", false},
		{"no host is known", "n1.test", "", "127.0.0.2:4222", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			listener, client := secured(t, tt.certificate)
			there, here := net.Pipe()
			defer there.Close()
			defer here.Close()
			go func() { _ = tls.Server(there, listener).HandshakeContext(t.Context()) }()
			_, err := greeting.Way{TLS: client, Name: tt.host}.Handshake(t.Context(), here, tt.address)
			if (err == nil) != tt.want {
				t.Errorf("got %v, want it trusted: %t", err, tt.want)
			}
			client.RootCAs = x509.NewCertPool() // control: an unknown authority still fails
			again, near := net.Pipe()
			defer again.Close()
			defer near.Close()
			go func() { _ = tls.Server(again, listener).HandshakeContext(t.Context()) }()
			if _, err := (greeting.Way{TLS: client, Name: tt.host}).Handshake(t.Context(), near, tt.address); err == nil {
				t.Error("got a certificate of an unknown authority taken")
			}
		})
	}
}
