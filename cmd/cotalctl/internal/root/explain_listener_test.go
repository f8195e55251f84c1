//go:build integration

package root_test

import (
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"strings"
	"testing"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// TestExplainReadsTheListener gives each text to a listener that causes it, and to one that does not.
func TestExplainReadsTheListener(t *testing.T) {
	t.Parallel()
	cert, key := rig.SelfSigned(t, x509.Certificate{Subject: pkix.Name{CommonName: "broker"}})
	tlsBlock := func(more string) string {
		return fmt.Sprintf("tls {cert_file: %[1]q, ca_file: %[1]q, key_file: %[2]q\n%[3]s\n}\n", cert, key, more)
	}
	at := func(config string, flags ...string) []string {
		s := rig.StartForeign(t, config)
		url := s.ClientURL()
		if strings.HasPrefix(config, "websocket") {
			url = s.WebsocketURL()
		}
		return append(flags, "--server", url, "--in", s.Conf)
	}
	trusting := []string{"--tlsca", cert}
	certified := []string{"--tlsca", cert, "--tlscert", cert, "--tlskey", key}
	plain := at("")
	secure := at(tlsBlock(""), trusting...)
	first := at(tlsBlock("handshake_first: true"), "--tlsca", cert, "--tlsfirst")
	verifying := at(tlsBlock("verify: true"), certified...)
	hasty := at(tlsBlock("timeout: 1.9"), trusting...)
	patient := at(tlsBlock("timeout: 2"), trusting...)
	web := at("websocket {listen: '127.0.0.1:-1', no_tls: true}")
	verifyingWeb := at(fmt.Sprintf("websocket {listen: '127.0.0.1:%d'\n%s}", natstest.FreePorts(t, 1)[0], tlsBlock("verify: true")), certified...)
	const (
		gotPlain  = "ssl3_get_record: wrong version number"
		silent    = "nats: read tcp: i/o timeout"
		closed    = "nats: connection closed"
		handshake = "nats: tls handshake failed"
		unproven  = "it is a guess that it causes this error"
	)
	for _, tt := range []struct {
		name, text string
		at, want   []string
	}{
		{"no TLS", gotPlain, plain, []string{"has no TLS at this port", "^do +Connect without TLS"}},
		{"greeting before TLS", gotPlain, secure, []string{"greeting in plain text, and begins TLS after it", "!has no TLS"}},
		{"TLS before the greeting", gotPlain, first, []string{"^checked .*TLS comes before the greeting", "!greeting in plain text"}},
		{"handshake_first", silent, first, []string{"^why .*no greeting comes before a TLS handshake", unproven, "--tlsfirst"}},
		{"no handshake_first", silent, secure, []string{"!handshake_first", "!only WebSocket"}},
		{"WebSocket URL", silent, web, []string{"^why .*speaks only WebSocket", unproven, "!handshake_first"}},
		{"TLS is required", closed, secure, []string{"^why .*requires TLS", "Turn on TLS in the client"}},
		{"TLS is not required", closed, plain, []string{"!requires TLS"}},
		{"client certificate", handshake, verifying, []string{"^why .*requires a client certificate", unproven, "--tlscert"}},
		{"client certificate, without files", handshake, verifying[:len(verifying)-2], []string{`^why .*requires a client certificate \(verify\)`}},
		{"client certificate at WebSocket", handshake, verifyingWeb, []string{"^why .*websocket listener requires a client certificate", "Remove verify"}},
		{"no client certificate", handshake, secure, []string{"asks for no client certificate", "!requires a client certificate"}},
		{"short timeout", handshake, hasty, []string{`^why .*ends a TLS handshake after 1.9 seconds \(.*nats\.conf:3`, unproven, "Raise timeout"}},
		{"usual timeout", handshake, patient, []string{"!ends a TLS handshake"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			rig.WantText(t, 0, append([]string{"explain", tt.text}, tt.at...), tt.want...)
		})
	}
}

// TestExplainProxyThatEndsTLS pastes the printed settings into the server behind the proxy.
func TestExplainProxyThatEndsTLS(t *testing.T) {
	t.Parallel()
	cert, key := rig.SelfSigned(t, x509.Certificate{Subject: pkix.Name{CommonName: "proxy"}})
	config := &tls.Config{Certificates: []tls.Certificate{natstest.Must(tls.LoadX509KeyPair(cert, key))(t)}}
	proxyOf := func(s *rig.ForeignServer) string {
		address := s.Addr().String()
		return "tls://" + rig.ServeEach(t, func(client net.Conn) {
			defer client.Close()
			behind, err := net.Dial("tcp", address)
			if err != nil {
				return
			}
			secured := tls.Server(client, config)
			go func() {
				defer behind.Close()
				_, _ = io.Copy(behind, secured)
			}()
			_, _ = io.Copy(secured, behind)
		})
	}
	const says = "A proxy or load balancer ends TLS"
	bare := rig.StartForeign(t, "")
	url := proxyOf(bare)
	text := rig.FailureOf(t, rig.TryLogin(url, nats.RootCAs(cert), nats.TLSHandshakeFirst()))
	out, _ := rig.Command(t, 0, "explain", text, "--server", url, "--tlsca", cert, "--tlsfirst")
	rig.WantMatch(t, out, says, true)
	rig.WantText(t, 0, []string{"explain", text, "--server", bare.ClientURL()}, "!"+says)

	url = proxyOf(rig.StartForeign(t, lineToPaste(t, out, "tls ")+"\n"+lineToPaste(t, out, "allow_non_tls")))
	natstest.OK(t, rig.TryLogin(url, nats.RootCAs(cert), nats.TLSHandshakeFirst()))
	rig.WantText(t, 0, []string{"explain", text, "--server", url, "--tlsca", cert, "--tlsfirst"}, "!"+says)
}

func TestExplainDescribesARefusedCertificate(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name    string
		hosts   []string
		trusted bool
		want    string
	}{
		{"other names", []string{"broker.invalid", "127.0.0.2"}, true, `Its certificate \(.*\) is for broker.invalid.* 127.0.0.2, and was issued by `},
		{"no name", nil, true, `Its certificate \(.*\) has no subject alternative name`},
		{"unknown issuer", []string{"127.0.0.1"}, false, `Its certificate \(.*\) is for 127.0.0.1, and was issued by `},
		{"accepted", []string{"127.0.0.1"}, true, "!Its certificate"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			natstest.OK(t, natstest.WriteCertificate(dir, tt.hosts...))
			cert := filepath.Join(dir, "cert.pem")
			s := rig.StartForeign(t, fmt.Sprintf("tls {cert_file: %q, key_file: %q}", cert, filepath.Join(dir, "key.pem")))
			args := []string{"explain", "nats: tls handshake failed", "--server", s.ClientURL()}
			if tt.trusted {
				args = append(args, "--tlsca", cert)
			}
			rig.WantText(t, 0, args, tt.want)
		})
	}
}
