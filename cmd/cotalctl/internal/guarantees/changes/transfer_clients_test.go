//go:build integration && unix

package changes

import (
	"fmt"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/guarantee"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// This file checks what the run and the space's clients need of a connection to the target.

func transferMaxPayload(t *guarantee.T, h transferHarness) {
	const warning = "max_payload was 1048576 and is 262144 here"
	s := transferOnto(t, h, transferSetup{config: "max_payload: 262144\n"})
	if plan := s.plan().must(t); strings.Contains(plan.stderr, warning) {
		t.Violated("the plan warns although all streams are small: %s", plan)
	}
	files := s.addStream(jetstream.StreamConfig{Name: "FILES"})
	natstest.Must(s.js.Publish(t.Context(), "FILES", make([]byte, 400<<10)))(t)
	s.line = nil
	s.wantRefused("stream FILES has messages above the servers' max_payload")
	s.plan().want(t, 3)

	// The plan cannot see that each of these fits.
	natstest.OK(t, files.Purge(t.Context()))
	for range 2 {
		natstest.Must(s.js.Publish(t.Context(), "FILES", make([]byte, 200<<10)))(t)
	}
	s.line = nil
	if plan := s.plan().must(t); !strings.Contains(plan.stderr, warning) || !strings.Contains(plan.stderr, "if FILES has") {
		t.Violated("the plan does not warn of the stream: %s", plan)
	}
	s.finish("with messages that fit")
}

// transferMaxConnections raises the limit until the plan passes. That limit must be enough for the run, also with several accounts.
func transferMaxConnections(t *guarantee.T, h transferHarness) {
	const moreAccounts = "accounts: [main, b, c, d]\nbuckets: {b: {account: b}, c: {account: c}, d: {account: d}}\n"
	for _, more := range []string{"", moreAccounts} {
		s := transferPlain(t, h)
		s.from.apply("shop", transferProfiles+more)
		var refusal transferResult
		for limit := 2; ; limit++ {
			s.to = transferStart(t.T, "other", transferSetup{config: fmt.Sprintf("max_connections: %d\n", limit)})
			s.line = nil
			s.to.awaitNoClients()
			plan := s.plan()
			if plan.code == 0 || limit == 12 {
				s.to.awaitNoClients()
				s.finish(fmt.Sprint("with max_connections ", limit))
				break
			}
			refusal = plan
		}
		if refusal.code != 3 || !strings.Contains(refusal.stderr, "raise max_connections") {
			t.Violated("the plan does not refuse one connection less: %s", refusal)
		}
	}
}

func (b *transferBroker) awaitNoClients() {
	natstest.Until(b.t, "the server has no clients", func() bool { return b.servers.Embedded[0].NumClients() == 0 })
}

func transferListeners(t *guarantee.T, h transferHarness) {
	const policy = `profiles:
  web: {publish: hello}
  page: {publish: hello, connection_types: [websocket]}
  device: {publish: hello, connection_types: [mqtt]}
  branch: {publish: hello, connection_types: [leafnode]}
`
	listeners := map[string]string{
		"profile page of space shop needs a WebSocket listener":   `websocket: {listen: "127.0.0.1:-1", no_tls: true}`,
		"profile device of space shop needs an MQTT listener":     `mqtt: {listen: "127.0.0.1:-1"}`,
		"profile branch of space shop needs a leaf node listener": `leafnodes: {listen: "127.0.0.1:-1"}`,
	}
	s := transferPlain(t, h)
	s.from.apply("shop", policy)
	for _, open := range listeners {
		s.to = transferStart(t.T, "other", transferSetup{config: open + "\n"})
		s.line = nil
		plan := s.plan().must(t)
		for warning, listener := range listeners {
			if got, want := strings.Contains(plan.stderr, warning), listener != open; got != want {
				t.Violated("with %s, the plan says %q: got %t, want %t", open, warning, got, want)
			}
		}
	}
	s.finish("without some listeners")
}
