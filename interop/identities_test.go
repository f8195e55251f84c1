package interop

import (
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"errors"
	"fmt"
	"net"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/eclipse/paho.mqtt.golang/packets"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/login/identity"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

const identitiesPolicy = `policy: plant
profiles:
  sender:
    publish: readings.{name}
    connection_types: [standard, websocket, mqtt]
  monitor:
    subscribe: readings.*
`

const identitiesLogins = `logins: plant
contract: policy.yaml
issuers:
  staff: {oidc: %q, audience: nats}
  cluster: {kubernetes: %q, audience: nats}
  devices: {certificate: devices-ca.pem}
  site:
    bearers: [{name: kiosk, sha256: "%x"}, {name: monitor, sha256: "%x"}]
rules:
- {id: PERSON, issuer: staff, profile: sender, params: {name: "{sub}"}}
- {id: POD, issuer: cluster, when: {namespace: plant}, profile: sender, params: {name: "{serviceaccount}"}}
- {id: DEVICE, issuer: devices, when: {ou: {has: pumps}}, profile: sender, params: {name: "{cn}"}}
- {id: MONITOR, issuer: site, when: {sub: monitor}, profile: monitor}
- {id: KIOSK, issuer: site, profile: sender, params: {name: "{sub}"}}
`

// identityCase is one kind of identity: a proof that logs in as name, and one that is refused for reason.
type identityCase struct {
	kind, name string
	good, bad  proof
	reason     string
}

// testIdentities logs in with each kind of identity, over each transport, in both server modes.
func testIdentities(t *testing.T, built programs) {
	const kioskSecret, monitorSecret = "secret-of-the-kiosk", "secret-of-the-monitor"
	provider, cluster := startOpenIDProvider(t, "nats", "wiki"), must(local.Start())(t)
	t.Cleanup(cluster.Close)
	pod := func(issued time.Time) proof {
		return proof{token: must(cluster.Sign(cluster.Kubernetes("plant", "billing", issued, time.Hour)))(t)}
	}
	tokens := []identityCase{
		{"oidc", "id2", proof{token: provider.idToken(t, "nats")}, proof{token: provider.idToken(t, "wiki")}, identity.WrongAudience},
		{"kubernetes", "billing", pod(time.Now()), pod(time.Now().Add(-2 * time.Hour)), identity.Expired},
		{"bearer", "kiosk", proof{token: kioskSecret}, proof{token: "another-secret"}, identity.UnknownBearer},
	}
	device, files := certificateCase(t)
	files["policy.yaml"] = identitiesPolicy
	files["logins.yaml"] = fmt.Sprintf(identitiesLogins, provider.url, cluster.URL,
		sha256.Sum256([]byte(kioskSecret)), sha256.Sum256([]byte(monitorSecret)))
	for _, mode := range []string{"operator", "configuration"} {
		t.Run(mode, func(t *testing.T) {
			s := provisionLogins(t, built, mode == "operator", files)
			t.Run("plain", func(t *testing.T) {
				s.serve(t)
				s.testCases(t, proof{token: monitorSecret}, tokens...)
			})
			t.Run("TLS", func(t *testing.T) {
				s.requireCertificates(t)
				s.serve(t, "--tlsca", "all-ca.pem", "--tlscert", "server.pem", "--tlskey", "server.key")
				s.testCases(t, proof{token: monitorSecret, tls: device.good.tls}, device)
				if s.operator {
					s.testSentinelAsPassword(t, device)
				}
			})
		})
	}
}

// certificateCase makes two CAs. The server trusts both, the issuer only one.
func certificateCase(t *testing.T) (identityCase, map[string]string) {
	devices, servers := must(local.NewCA("devices", time.Now()))(t), must(local.NewCA("servers", time.Now()))(t)
	server := must(servers.Issue(x509.Certificate{IPAddresses: []net.IP{net.IPv4(127, 0, 0, 1)}}))(t)
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(servers.PEM)
	pump := func(ca *local.Certificate) proof {
		c := must(ca.Issue(x509.Certificate{Subject: pkix.Name{CommonName: "pump1", OrganizationalUnit: []string{"pumps"}}}))(t)
		return proof{tls: &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{must(tls.X509KeyPair(c.PEM, c.KeyPEM))(t)}}}
	}
	return identityCase{"certificate", "pump1", pump(devices), pump(servers), identity.UntrustedCertificate}, map[string]string{
		"devices-ca.pem": string(devices.PEM), "all-ca.pem": string(devices.PEM) + string(servers.PEM),
		"server.pem": string(server.PEM), "server.key": string(server.KeyPEM),
	}
}

func (s *loginSite) testCases(t *testing.T, monitor proof, cases ...identityCase) {
	readings := dial(t, s.urls["standard"], s.natsOptions(monitor)...).listen(t, "readings.*")
	s.logged(t, "admitted", "")
	for _, c := range cases {
		for _, transport := range []string{"standard", "websocket", "mqtt"} {
			t.Run(c.kind+" over "+transport, func(t *testing.T) {
				if transport == "mqtt" {
					s.publishMQTT(t, c)
				} else {
					s.publishNATS(t, c, s.urls[transport])
				}
				// The forbidden message was sent first, so it would arrive first.
				equal(t, "first reading", receive(t, readings), "readings."+c.name+" 21")
			})
		}
	}
}

func (s *loginSite) logged(t *testing.T, msg, reason string) {
	t.Helper()
	equal(t, "the service's log", receive(t, s.log), serviceEvent{msg, reason})
}

func (s *loginSite) publishNATS(t *testing.T, c identityCase, url string) {
	refused, err := nats.Connect(url, s.natsOptions(c.bad)...)
	defer refused.Close()
	// Over a websocket nats.go logs in with four writes. If the server refuses after the second, the fourth fails before the reason is read.
	if cutOff := errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE); !cutOff || !strings.HasPrefix(url, "ws") {
		equal(t, "the client's error", fmt.Sprint(err), "nats: Authorization Violation")
	}
	s.logged(t, "refused", c.reason)

	sender := dial(t, url, s.natsOptions(c.good)...)
	s.logged(t, "admitted", "")
	sender.cannotPublish(t, "readings.other")
	check(t, sender.Publish("readings."+c.name, []byte("21")))
}

func (s *loginSite) publishMQTT(t *testing.T, c identityCase) {
	refused := s.mqttClient(c.name, c.bad).Connect()
	receive(t, refused.Done())
	equal(t, "the client's error", refused.Error(), packets.ErrorRefusedNotAuthorised)
	s.logged(t, "refused", c.reason)

	sender := s.mqttClient(c.name, c.good)
	completed(t, sender.Connect())
	defer sender.Disconnect(100)
	s.logged(t, "admitted", "")
	for _, name := range []string{"other", c.name} {
		completed(t, sender.Publish("readings/"+name, 1, false, "21"))
	}
}

// testSentinelAsPassword checks that the sentinel of an MQTT client is not taken for its token, which would hide its certificate.
func (s *loginSite) testSentinelAsPassword(t *testing.T, device identityCase) {
	sentinel := strings.Split(s.read(t, "callout/sentinel.conf"), `"`)[1]
	device.good.token, device.bad.token = sentinel, sentinel
	s.publishMQTT(t, device)
}
