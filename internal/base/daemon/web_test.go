package daemon

import (
	"crypto/tls"
	"crypto/x509"
	"net"
	"testing"
)

func TestURLHasAHostThatWorks(t *testing.T) {
	with := func(ip string, names ...string) *tls.Config {
		leaf := &x509.Certificate{DNSNames: names, IPAddresses: []net.IP{net.ParseIP(ip)}}
		return &tls.Config{GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return &tls.Certificate{Leaf: leaf}, nil }}
	}
	for _, c := range []struct {
		address string
		config  *tls.Config
		want    string
	}{
		{"[::]:1", nil, "http://127.0.0.1:1"},
		{"[::]:1", with("::1", "localhost", "*.example.com", "a.example.com"), "https://a.example.com:1"},
		{"[::]:1", with("2001:db8::1"), "https://[2001:db8::1]:1"},
		{"[::]:1", with("::1", "localhost"), "https://localhost:1"},
		{"192.0.2.1:1", with("::1", "a.example.com"), "https://a.example.com:1"},
		{"192.0.2.1:1", with("192.0.2.1", "a.example.com"), "https://192.0.2.1:1"},
		{"127.0.0.1:1", with("::1", "a.example.com"), "https://127.0.0.1:1"},
	} {
		if got := urlOf(c.address, c.config); got != c.want {
			t.Errorf("%s: got %s, want %s", c.address, got, c.want)
		}
	}
}
