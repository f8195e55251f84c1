//go:build integration

package ledger_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/broker/ledger"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestTTL(t *testing.T) {
	r := newRig(t)
	must.Get(r.Put(t.Context(), row("cred.a", "active"), ledger.TTL(time.Millisecond)))
	natstest.Await(t, func() string {
		if _, err := r.Get(t.Context(), "cred.a"); !errors.Is(err, ledger.ErrAbsent) {
			return "the row to vanish"
		}
		return ""
	})
}

// The writes go through a relay on another server, which drops the first acknowledgement for each key.
func TestLostAcknowledgement(t *testing.T) {
	r, ctx := newRig(t), t.Context()
	other := natstest.Start(t)
	relay, seen := other.Connect(t, other.User(t, jwt.Permissions{})), map[string]bool{}
	must.Get(relay.Subscribe("$KV.b.cred.*", func(m *nats.Msg) {
		ack := must.Get(r.writer.RequestMsg(&nats.Msg{Subject: m.Subject, Header: m.Header, Data: m.Data}, time.Minute))
		if m.Subject == "$KV.b.cred.overtaken" {
			must.Get(r.js.Publish(ctx, m.Subject, row("", "revoked").Value))
		}
		if seen[m.Subject] && m.Subject != "$KV.b.cred.silent" {
			_ = m.Respond(ack.Data)
		}
		seen[m.Subject] = true
	}))
	s := r.open(ledger.Patience(2 * time.Second)).Writer(relay)
	if got := must.Get(s.Put(ctx, row("cred.a", "active"))); got.Revision != 1 || r.writes() != 1 {
		t.Errorf("got revision %d after %d writes, want one write", got.Revision, r.writes())
	}
	want(t, errOf(s.Put(ctx, row("cred.overtaken", "active"))), ledger.ErrUnknown)
	want(t, errOf(s.Put(ctx, row("cred.silent", "active"))), ledger.ErrUnknown)
}

// A relay answers with the errors of nats-server for a store at its limit, and for one that has failed on one server.
func TestOnlyAProvenRefusalIsUnavailable(t *testing.T) {
	r := newRig(t)
	other := natstest.Start(t)
	relay := other.Connect(t, other.User(t, jwt.Permissions{}))
	causes := map[string]string{"$KV.b.cred.full": "maximum bytes exceeded", "$KV.b.cred.broken": "store is closed"}
	must.Get(relay.Subscribe("$KV.b.cred.*", func(m *nats.Msg) {
		_ = m.Respond(fmt.Appendf(nil, `{"error":{"code":503,"err_code":10077,"description":%q}}`, causes[m.Subject]))
	}))
	s := r.open().Writer(relay)
	want(t, errOf(s.Put(t.Context(), row("cred.full", "active"))), ledger.ErrUnavailable)
	want(t, errOf(s.Put(t.Context(), row("cred.broken", "active"))), ledger.ErrUnknown)
}
