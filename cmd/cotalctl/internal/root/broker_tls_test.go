//go:build integration

package root_test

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

	"github.com/cotalctl/cotalctl/cmd/cotalctl/internal/rig"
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
			s := rig.NewLoginSite(t)
			const policy = "policy: site\nstreams: {FAST: {subjects: fast.>, storage: memory}}\nprofiles:\n  near: {publish: fast.x}\n" + edgeProfiles
			s.Apply(policy)
			s.Mint("near")
			file := func(folder, name string) string { return filepath.Join(s.Work, folder, name+".pem") }
			for _, folder := range []string{"broker", "client", "stranger"} {
				s.OK(natstest.WriteCertificate(filepath.Join(s.Work, folder), "nats.example.com"))
			}
			flags := []string{"--broker-cert", file("broker", "cert"), "--broker-key", file("broker", "key")}
			if mutual {
				flags = append(flags, "--client-ca", file("client", "cert"))
			}
			urls := serveWithTLS(s, flags)

			// Local commands need no flag, and the memory stream is back.
			s.CLI(0, "doctor", "--timeout", "30s")
			if out := s.Apply(policy); !strings.Contains(out, "nothing to do, applied on 1 of 1") {
				t.Errorf("got %q, want nothing to do", out)
			}
			s.CLI(0, "apply", s.Policy(policy+"  far: {publish: fast.y}\n"), "--yes", "--server", urls[0])

			admits := func(url, ca, client string) bool {
				config := &tls.Config{ServerName: "nats.example.com", RootCAs: x509.NewCertPool()}
				config.RootCAs.AppendCertsFromPEM(rig.OrPanic(os.ReadFile(file(ca, "cert"))))
				if client != "" {
					pair := rig.OrPanic(tls.LoadX509KeyPair(file(client, "cert"), file(client, "key")))
					config.GetClientCertificate = func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &pair, nil }
				}
				nc, err := nats.Connect(url, nats.UserCredentials(s.Creds("near")), nats.Secure(config), nats.Timeout(rig.Patience), connect.Quiet())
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
			record := filepath.Join(s.Dir, "broker.json")
			s.OK(os.WriteFile(record, []byte(strings.Replace(rig.ReadText(t, record), `"pin":"`, `"pin":"0`, 1)), 0o600))
			if out := s.CLI(1, "doctor"); !strings.Contains(out, "is not that of the broker") {
				t.Errorf("got %q, want a refusal of the certificate", out)
			}
		})
	}
}

// serveWithTLS returns the URLs for clients, WebSocket, MQTT and leaf nodes.
func serveWithTLS(s *rig.LoginSite, flags []string) (urls []string) {
	cmd := exec.Command("cotalctl", append([]string{"broker", "run", "--dir", s.Dir}, flags...)...)
	for _, flag := range []string{"--listen", "--websocket", "--mqtt", "--leafnodes"} {
		cmd.Args = append(cmd.Args, flag, "127.0.0.1:-1")
	}
	lines := bufio.NewReader(rig.OrPanic(cmd.StdoutPipe()))
	s.OK(cmd.Start())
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
	conn, err := tls.Dial("tcp", rig.OrPanic(url.Parse(mqtt)).Host, &tls.Config{InsecureSkipVerify: true})
	natstest.OK(t, err)
	conn.Close()
	if info, err := (greeting.Way{}).Read(rig.Bounded(t), rig.OrPanic(url.Parse(leaf)).Host); err != nil || !info.TLS {
		t.Errorf("got %+v, %v from the listener for leaf nodes, want it to require TLS", info, err)
	}
}
