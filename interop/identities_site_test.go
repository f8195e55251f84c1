package interop

import (
	"bufio"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	mqtt "github.com/eclipse/paho.mqtt.golang"
	"github.com/nats-io/nats.go"
)

// loginSite is a stock server whose logins go to "callout serve".
type loginSite struct {
	*deployment
	operator bool
	log      chan serviceEvent
}

type serviceEvent struct{ Msg, Reason string }

// provisionLogins leaves a stopped server whose nats.conf delegates logins.
func provisionLogins(t *testing.T, built programs, operator bool, files map[string]string) *loginSite {
	s := &loginSite{operator: operator}
	if operator {
		s.deployment = deploy(t, built, "nsc store", "PLANT")
	} else {
		s.deployment = &deployment{product: newProduct(t, built), built: built, flags: []string{"--conf", "nats.conf", "--write", "--offline"}}
		listeners := fmt.Sprintf(allListeners, filepath.Join(s.home, "store"), filepath.Join(s.home, "pid"))
		s.write(t, "nats.conf", listeners+"accounts { PLANT { jetstream: enabled } }\n")
	}
	for name, text := range files {
		s.write(t, name, text)
	}
	if operator {
		s.apply(t)
	}
	s.call(t, s.program, slices.Concat([]string{"callout", "provision", "logins.yaml", "--yes"}, s.flags)...)
	if operator {
		s.stop()
		s.write(t, "nats.conf", s.read(t, "nats.conf")+"\ninclude callout/sentinel.conf\n")
	}
	return s
}

func (s *loginSite) read(t *testing.T, name string) string {
	return string(must(os.ReadFile(filepath.Join(s.home, name)))(t))
}

// requireCertificates makes the three client listeners verify certificates.
func (s *loginSite) requireCertificates(t *testing.T) {
	block := strings.ReplaceAll(
		`tls { cert_file: "~/server.pem", key_file: "~/server.key", ca_file: "~/all-ca.pem", verify: true, timeout: 30 }`, "~", s.home)
	listeners := strings.NewReplacer("no_tls: true", block, "mqtt {", "mqtt { "+block+",")
	s.write(t, "nats.conf", block+"\n"+listeners.Replace(s.read(t, "nats.conf")))
}

// serve runs the server and the service until the test ends.
func (s *loginSite) serve(t *testing.T, flags ...string) {
	s.boot(t)
	cmd := s.command(t.Context(), append([]string{"callout", "serve", "logins.yaml", "--server", s.urls["standard"]}, flags...)...)
	lines := bufio.NewScanner(must(cmd.StderrPipe())(t))
	check(t, cmd.Start())
	log := make(chan serviceEvent, 1024)
	go func() {
		defer close(log)
		for lines.Scan() {
			t.Log(lines.Text())
			var event serviceEvent
			if json.Unmarshal(lines.Bytes(), &event) == nil && slices.Contains([]string{"ready", "admitted", "refused"}, event.Msg) {
				log <- event
			}
		}
	}()
	t.Cleanup(func() {
		for event := range log {
			t.Errorf("unexpected in the service's log: %v", event)
		}
		_ = cmd.Wait() // killed by the end of the context
	})
	s.log = log
	if receive(t, log).Msg != "ready" {
		t.Fatal("the service did not get ready")
	}
}

// proof is what a client presents.
type proof struct {
	token string
	tls   *tls.Config
}

func (s *loginSite) natsOptions(p proof) []nats.Option {
	options := []nats.Option{nats.Token(p.token), nats.Timeout(patience)}
	if s.operator {
		options = append(options, nats.UserCredentials(filepath.Join(s.home, "callout", "sentinel.creds")))
	}
	if p.tls != nil {
		options = append(options, nats.Secure(p.tls))
	}
	return options
}

// mqttClient sets the protocol version, or paho would repeat a refused login with an older one.
func (s *loginSite) mqttClient(name string, p proof) mqtt.Client {
	return mqtt.NewClient(mqtt.NewClientOptions().AddBroker(s.urls["mqtt"]).SetClientID(name).SetUsername(name).SetPassword(p.token).
		SetTLSConfig(p.tls).SetProtocolVersion(4).SetAutoReconnect(false))
}
