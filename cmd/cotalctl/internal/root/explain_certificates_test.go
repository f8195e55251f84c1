//go:build integration

package root_test

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
)

func TestExplainUnfitClientCertificate(t *testing.T) {
	t.Parallel()
	ca := rig.NewAuthority(t, "Shop CA")
	s := rig.StartForeign(t, fmt.Sprintf("tls {%s, ca_file: %q, verify: true}", ca.Issue(t, "broker", x509.Certificate{}).Settings(), ca.Cert))
	unknown := pkix.Extension{Id: []int{2, 999, 1}, Critical: true, Value: []byte{5, 0}}
	usage := func(u x509.ExtKeyUsage) x509.Certificate { return x509.Certificate{ExtKeyUsage: []x509.ExtKeyUsage{u}} }
	for _, tt := range []struct {
		name   string
		client rig.PEMPair
		works  bool
		want   []string
	}{
		{"for servers", ca.Issue(t, "app", usage(x509.ExtKeyUsageServerAuth)), false, []string{"^why .*lacks clientAuth", "^do +Issue it with clientAuth"}},
		{"expired", ca.Issue(t, "app", x509.Certificate{NotAfter: time.Now().Add(-time.Minute)}), false,
			[]string{"^why .*The client's certificate expired at", "^do +Renew it"}},
		{"another authority", rig.NewAuthority(t, "Other CA").Issue(t, "app", x509.Certificate{}), false,
			[]string{"^why .*issued by CN=Other CA, .* another authority, CN=Shop CA", "^do +Issue the client's certificate from that authority"}},
		{"refused for another reason", ca.Issue(t, "app", x509.Certificate{ExtraExtensions: []pkix.Extension{unknown}}), false,
			[]string{"!The server wants a TLS client certificate"}},
		{"fit", ca.Issue(t, "app", usage(x509.ExtKeyUsageClientAuth)), true, []string{"!lacks clientAuth|certificate expired|another authority"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			if err := rig.TryLogin(s.ClientURL(), nats.RootCAs(ca.Cert), nats.ClientCert(tt.client.Cert, tt.client.Key)); (err == nil) != tt.works {
				t.Fatalf("control: the login gives %v", err)
			}
			rig.WantText(t, 0, []string{"explain", "nats: tls handshake failed", "--in", s.Conf, "--server", s.ClientURL(),
				"--tlsca", ca.Cert, "--tlscert", tt.client.Cert, "--tlskey", tt.client.Key}, tt.want...)
		})
	}
}

func TestExplainMissingIntermediate(t *testing.T) {
	t.Parallel()
	const noChain, ownIssuer = "the server sends no intermediate certificate", "is self-signed, and is not the one"
	root := rig.NewAuthority(t, "Root CA")
	intermediate := root.Issue(t, "Issuing CA", x509.Certificate{IsCA: true, BasicConstraintsValid: true})
	broker := intermediate.Issue(t, "broker", x509.Certificate{})
	for _, tt := range []struct {
		name       string
		server, ca rig.PEMPair
		works      bool
		want       []string
	}{
		{"alone", broker, root, false, []string{noChain, "^do .*append its certificate to the server's cert_file", "!" + ownIssuer}},
		{"appended", broker.FollowedBy(t, intermediate), root, true, []string{"!" + noChain}},
		{"appended, under another root", broker.FollowedBy(t, intermediate), rig.NewAuthority(t, "Other CA"), false, []string{"!" + noChain}},
		{"self-signed", rig.NewAuthority(t, "broker"), root, false, []string{ownIssuer, "!" + noChain}},
		{"self-signed and trusted", root, root, true, []string{"!" + ownIssuer}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s := rig.StartForeign(t, "tls {"+tt.server.Settings()+"}")
			if err := rig.TryLogin(s.ClientURL(), nats.RootCAs(tt.ca.Cert)); (err == nil) != tt.works {
				t.Fatalf("control: the login gives %v", err)
			}
			rig.WantText(t, 0, []string{"explain", "x509: certificate signed by unknown authority", "--server", s.ClientURL(), "--tlsca", tt.ca.Cert}, tt.want...)
		})
	}
}

// TestExplainKeepsATokenBesideMappedCertificates has an answer that lists the users of a configuration, which a token is not.
func TestExplainKeepsATokenBesideMappedCertificates(t *testing.T) {
	t.Parallel()
	const token = "opensesame"
	ca := rig.NewAuthority(t, "app")
	for login, has := range map[string]string{"token: " + token: "no user", "users: [{user: billing}]": "billing"} {
		s := rig.StartForeign(t, fmt.Sprintf("tls {%s, ca_file: %q, verify_and_map: true}\nauthorization {%s}", ca.Settings(), ca.Cert, login))
		args := []string{"explain", rig.FailureOf(t, rig.TryLogin(s.ClientURL(), nats.RootCAs(ca.Cert), nats.ClientCert(ca.Cert, ca.Key))), "--in", s.Conf}
		live := []string{"--server", s.ClientURL(), "--tlsca", ca.Cert, "--tlscert", ca.Cert, "--tlskey", ca.Key}
		for _, flags := range [][]string{nil, live} {
			rig.WantText(t, 0, append(args, flags...), "verify_and_map", "The configuration has "+has, "!"+token)
		}
	}
}
