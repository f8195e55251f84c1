package interop

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/binaries"
	"github.com/cotalctl/cotalctl/internal/login/identity/local"
)

const (
	walkThroughPage = "callout.md"
	operatorSection = "Operator mode"
)

// loginShop is the shop of docs/callout.md, with a local issuer in place of Keycloak.
type loginShop struct {
	*terminal
	issuer *local.Issuer
	mode   string // heading of its section
}

// inBothModes gives test the files of the walk-through. No server runs yet.
func inBothModes(t *testing.T, built programs, test func(*testing.T, *loginShop)) {
	for _, mode := range []string{operatorSection, "Configuration mode"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			issuer := must(local.Start())(t)
			t.Cleanup(issuer.Close)
			s := &loginShop{newTerminal(t, built, "https://sso.example.com/realms/shop", issuer.URL), issuer, mode}
			check(t, s.write("shop.yaml", string(must(os.ReadFile("../examples/shop.yaml"))(t))))
			check(t, s.saveToken(time.Hour))
			s.follow(t, pageSection(t, walkThroughPage, ""))
			test(t, s)
		})
	}
}

func (s *loginShop) saveToken(lifetime time.Duration) error {
	token, err := s.issuer.Sign(s.issuer.Keycloak("alice", []string{"customer"}, time.Now(), lifetime))
	if err != nil {
		return err
	}
	return s.write("token", token+"\n")
}

func (s *loginShop) walkThrough(t *testing.T) {
	if n := s.follow(t, pageSection(t, walkThroughPage, s.mode)); n == 0 || n >= 10 {
		t.Errorf("got %d commands, want 1 to 9", n)
	}
	equal(t, "commands about refusals", s.follow(t, pageSection(t, walkThroughPage, "When a login is refused")), 2)
	s.jobs["cotalctl"].await(t, `"msg":"refused"`, 1)
}

// logIn connects one of the shop's services.
func (s *loginShop) logIn(t *testing.T, role string) *client {
	options := []nats.Option{nats.Token(must(s.issuer.Sign(s.issuer.Keycloak(role, []string{role}, time.Now(), time.Hour)))(t))}
	if s.mode == operatorSection {
		options = append(options, nats.UserCredentials(filepath.Join(s.home, "callout/sentinel.creds")))
	}
	return dial(t, s.address, options...)
}

func (s *loginShop) takeOrders(t *testing.T) {
	orders := s.logIn(t, "orders")
	must(orders.Subscribe("orders.create", func(m *nats.Msg) { _ = m.Respond(fmt.Appendf(nil, "ordered %s", m.Data)) }))(t)
	check(t, orders.Flush())
}

// testCalloutPages runs the examples of docs/callout.md, except the programs of TestScriptClients.
func testCalloutPages(t *testing.T, built programs) {
	t.Run("Keycloak", func(t *testing.T) {
		inBothModes(t, built, func(t *testing.T, s *loginShop) {
			s.walkThrough(t)
			s.takeOrders(t)
			equal(t, "commands", s.follow(t, pageSection(t, walkThroughPage, "Clients")), 1)
			s.enter(t, "nats --timeout 1s kv get sessions alice.cart # exit 1", "")
			s.jobs["nats-server"].await(t, `Subscription Violation.*"_INBOX\.`, 1)
		})
	})
	t.Run("static bearer", func(t *testing.T) {
		inBothModes(t, built, func(t *testing.T, s *loginShop) {
			s.issuer.Close()
			s.follow(t, pageSection(t, walkThroughPage, "Without an identity provider"))
			s.walkThrough(t)
		})
	})
	t.Run("Go", func(t *testing.T) {
		program := filepath.Join(copyClient(t, "client.go"), "client")
		if r := finish(t, binaries.Go("build", "-o", program, program+".go")); r.code != 0 {
			t.Fatal(r.stderr)
		}
		testRenewingClient(t, built, "'"+program+"'")
	})
}

// copyClient returns a folder with one program of examples/callout.
func copyClient(t *testing.T, name string) string {
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, name), must(os.ReadFile("../examples/callout/"+name))(t), 0o600))
	return dir
}

// testRenewingClient lets a program's token expire while the service is down. After three refusals the service restarts, and the
// subscription must work again.
func testRenewingClient(t *testing.T, built programs, command string) {
	const lifetime, refusal = 4 * time.Second, `\[ERR\].*authentication error`
	inBothModes(t, built, func(t *testing.T, s *loginShop) {
		s.follow(t, pageSection(t, walkThroughPage, s.mode))
		s.takeOrders(t)
		billing, server, service := s.logIn(t, "billing"), s.jobs["nats-server"], s.jobs["cotalctl"]
		keepDoing(t, func() error { return s.saveToken(lifetime) })
		program := s.start(t, command)
		program.await(t, "ordered socks", 1)
		invoice := func(text string) {
			defer keepDoing(t, func() error { return billing.Publish("billing.events.alice.invoiced", []byte(text)) })()
			program.await(t, text, 1)
		}
		invoice("first invoice")
		service.stop()
		server.await(t, refusal, server.count(refusal)+3)
		s.start(t, service.line).await(t, `"msg":"admitted".*web\.alice`, 1)
		invoice("second invoice")
	})
}

// keepDoing calls do now, and then repeatedly until stop or the end of the test.
func keepDoing(t *testing.T, do func() error) (stop func()) {
	check(t, do())
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		for tick := time.Tick(200 * time.Millisecond); ; {
			select {
			case <-ctx.Done():
				return
			case <-tick:
				if err := do(); err != nil {
					t.Error(err)
					return
				}
			}
		}
	}()
	stop = func() { cancel(); <-done }
	t.Cleanup(stop)
	return stop
}
