//go:build integration

package root

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/core/connect"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
)

// TestBrokerTLS runs the built-in broker with a certificate for a name that local commands do not dial.
func TestBrokerTLS(t *testing.T) {
	t.Parallel()
	for name, mutual := range map[string]bool{"server": false, "mutual": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newLoginSite(t)
			const policy = "policy: site\nstreams: {FAST: {subjects: fast.>, storage: memory}}\nprofiles:\n  near: {publish: fast.x}\n" + edgeProfiles
			s.apply(policy)
			s.mint("near")
			file := func(folder, name string) string { return filepath.Join(s.work, folder, name+".pem") }
			for _, folder := range []string{"broker", "client", "stranger"} {
				s.ok(natstest.WriteCertificate(filepath.Join(s.work, folder), "nats.example.com"))
			}
			flags := []string{"--broker-cert", file("broker", "cert"), "--broker-key", file("broker", "key")}
			if mutual {
				flags = append(flags, "--client-ca", file("client", "cert"))
			}
			urls := serveWithTLS(s, flags)

			// Local commands need no flag, and the memory stream is back.
			s.cli(0, "doctor", "--timeout", "30s")
			if out := s.apply(policy); !strings.Contains(out, "nothing to do, applied on 1 of 1") {
				t.Errorf("got %q, want nothing to do", out)
			}
			s.cli(0, "apply", s.policy(policy+"  far: {publish: fast.y}\n"), "--yes", "--server", urls[0])

			admits := func(url, ca, client string) bool {
				config := &tls.Config{ServerName: "nats.example.com", RootCAs: x509.NewCertPool()}
				config.RootCAs.AppendCertsFromPEM(orPanic(os.ReadFile(file(ca, "cert"))))
				if client != "" {
					pair := orPanic(tls.LoadX509KeyPair(file(client, "cert"), file(client, "key")))
					config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
				}
				nc, err := nats.Connect(url, nats.UserCredentials(s.creds("near")), nats.Secure(config), nats.Timeout(patience), connect.Quiet())
				nc.Close()
				return err == nil
			}
			for _, url := range urls[:2] {
				got := []bool{admits(url, "broker", "client"), admits(url, "stranger", "client"), admits(url, "broker", ""), admits(url, "broker", "stranger")}
				if diff := cmp.Diff([]bool{true, false, !mutual, !mutual}, got); diff != "" {
					t.Errorf("%s with the right certificates, a wrong CA, no certificate and a stranger's (-want +got):\n%s", url, diff)
				}
			}
			wantTLSOnly(t, urls[2], urls[3])

			// A command does not accept another certificate at the recorded address.
			record := filepath.Join(s.dir, "broker.json")
			s.ok(os.WriteFile(record, []byte(strings.Replace(readText(t, record), `"pin":"`, `"pin":"0`, 1)), 0o600))
			if out := s.cli(1, "doctor"); !strings.Contains(out, "is not that of the broker") {
				t.Errorf("got %q, want a refusal of the certificate", out)
			}
		})
	}
}

// serveWithTLS returns the URLs for clients, WebSocket, MQTT and leaf nodes.
func serveWithTLS(s *loginSite, flags []string) (urls []string) {
	cmd := exec.Command("cotalctl", append([]string{"broker", "run", "--dir", s.dir}, flags...)...)
	for _, flag := range []string{"--listen", "--websocket", "--mqtt", "--leafnodes"} {
		cmd.Args = append(cmd.Args, flag, "127.0.0.1:-1")
	}
	lines := bufio.NewReader(orPanic(cmd.StdoutPipe()))
	s.ok(cmd.Start())
	s.Cleanup(func() { _, _ = cmd.Process.Signal(syscall.SIGTERM), cmd.Wait() })
	for _, scheme := range []string{"tls://", "wss://", "mqtts://", "tls://"} {
		line, _ := lines.ReadString('\n')
		if urls = append(urls, strings.TrimSpace(line)); !strings.HasPrefix(line, scheme) {
			s.Fatalf("got the URLs %q, want one with %s", urls, scheme)
		}
	}
	return urls
}

// wantTLSOnly checks that the MQTT listener begins with a handshake, and that the listener for leaf nodes asks for one.
func wantTLSOnly(t *testing.T, mqtt, leaf string) {
	conn, err := tls.Dial("tcp", orPanic(url.Parse(mqtt)).Host, &tls.Config{InsecureSkipVerify: true})
	natstest.OK(t, err)
	conn.Close()
	if info, err := (greeting.Way{}).Read(bounded(t), orPanic(url.Parse(leaf)).Host); err != nil || !info.TLS {
		t.Errorf("got %+v, %v from the listener for leaf nodes, want it to require TLS", info, err)
	}
}
