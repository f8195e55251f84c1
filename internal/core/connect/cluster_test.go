//go:build integration

package connect_test

import (
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/doctor"
	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// The doctor reaches each server at its own address. The servers require a client certificate before INFO, and advertise IP addresses
// although their certificates name a host.
func TestEachServerIsProven(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	if err := natstest.WriteCertificate(dir, "localhost"); err != nil {
		t.Fatal(err)
	}
	cert, key := filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem")
	pair, err := tls.LoadX509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	text, err := os.ReadFile(cert)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(text)
	servers := natstest.StartCluster(t, 3, func(o *server.Options) {
		o.TLSConfig = &tls.Config{MinVersion: tls.VersionTLS12, Certificates: []tls.Certificate{pair}, ClientCAs: roots,
			ClientAuth: tls.RequireAndVerifyClientCert}
		o.TLSHandshakeFirst = true
	})
	files, err := connect.TLS{CA: cert, Cert: cert, Key: key}.Options()
	if err != nil {
		t.Fatal(err)
	}
	port := servers[0].Addr().(*net.TCPAddr).Port
	url := fmt.Sprintf("nats://localhost:%d", port)
	system := servers[0].System.User(t, jwt.Permissions{}).Option()
	var proxy recorder
	for _, more := range [][]nats.Option{nil, {nats.SetCustomDialer(&proxy)}} {
		opts := slices.Concat(files, more, []nats.Option{system, connect.Quiet(), nats.Timeout(patience)})
		nc, err := connect.To(t.Context(), url, opts...)
		if err != nil {
			t.Fatal(err)
		}
		defer nc.Close()
		proven(t, nc)
		at := servers[1].Addr().String()
		one, err := connect.To(t.Context(), "nats://"+at, system, connect.Like(nc), nats.Timeout(patience))
		if err != nil || one.ConnectedServerId() != servers[1].ID() {
			t.Fatalf("a connection beside it: got %v, want n2", err)
		}
		one.Close()
	}
	for _, s := range servers {
		if !proxy.dialed(s.Addr().String()) {
			t.Errorf("%s was not dialed through the proxy", s.Name())
		}
	}
}

// recorder is a dialer that records the addresses it dials.
type recorder struct {
	mu        sync.Mutex
	addresses []string
}

func (r *recorder) Dial(network, address string) (net.Conn, error) {
	r.mu.Lock()
	r.addresses = append(r.addresses, address)
	r.mu.Unlock()
	return net.Dial(network, address)
}

func (r *recorder) dialed(address string) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Contains(r.addresses, address)
}

// proven runs the doctor's check of each server's address, with and without the connection's settings.
func proven(t *testing.T, nc *nats.Conn) {
	t.Helper()
	way, err := connect.Way(nc)
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name string
		edit func(*doctor.Options)
		want []string
	}{
		{"as the connection", func(*doctor.Options) {}, []string{"pass n1", "pass n2", "pass n3"}},
		{"the control: with no certificate", func(o *doctor.Options) { o.TLS = nil }, []string{"pass n1", "pass n2 with advice", "pass n3 with advice"}},
	} {
		o := doctor.Options{Timeout: patience, Servers: 3, Identify: true, TLS: way.TLS, Dial: way.Dial}
		tt.edit(&o)
		snapshot, err := doctor.Gather(t.Context(), nc, o)
		if err != nil {
			t.Fatal(err)
		}
		var got []string
		for _, c := range doctor.Judge(snapshot, doctor.Floors{}, doctor.Expect{Servers: 3}).Checks {
			if c.ID == "D007" {
				got = append(got, string(c.Status)+" "+*c.Server+map[bool]string{true: " with advice"}[c.Hint != ""])
			}
		}
		slices.Sort(got)
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%s:\n%s", tt.name, diff)
		}
	}
}
