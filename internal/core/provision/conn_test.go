//go:build integration

package provision_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// The JetStream leader may be the last server to apply a new account's JWT. Until then it answers that JetStream is not enabled for the
// account.
func TestYoungAccount(t *testing.T) {
	t.Parallel()
	servers := natstest.StartCluster(t, 3)
	at := slices.IndexFunc(servers, func(s *natstest.Server) bool { return s.JetStreamIsLeader() })
	leader, other := servers[at], servers[(at+1)%3]
	w := newWorldOn(t, "joint", other)
	enabled := w.accounts["main"].Claims.Limits.JetStreamLimits
	w.accounts["main"].Claims.Limits.JetStreamLimits = jwt.JetStreamLimits{}
	leader.UpdateAccount(t, w.accounts["main"], func(*jwt.AccountClaims) {})
	if acc, err := leader.LookupAccount(w.accounts["main"].PublicKey()); err != nil || acc.JetStreamEnabled() {
		t.Fatalf("the account has JetStream on the leader (%v)", err)
	}
	enable := func(c *jwt.AccountClaims) { c.Limits.JetStreamLimits = enabled }
	other.UpdateAccount(t, w.accounts["main"], enable)
	refused := make(chan struct{})
	nc := other.Connect(t, w.accounts["main"].User(t, jwt.Permissions{}))
	if _, err := nc.Subscribe(">", func(m *nats.Msg) {
		if strings.Contains(string(m.Data), `"err_code":10039`) {
			// While ">" is subscribed, a request that no stream hears yet times out instead of getting "no responders".
			if m.Sub.Unsubscribe() == nil && nc.Flush() == nil {
				close(refused)
			}
		}
	}); err != nil {
		t.Fatal(err)
	}
	if err := nc.Flush(); err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		select {
		case <-refused:
		case <-t.Context().Done():
		}
		leader.UpdateAccount(t, w.accounts["main"], enable)
	}()
	w.apply(t, load(t))
	select {
	case <-done:
	case <-bounded(t).Done():
		t.Error("the leader refused nothing")
	}
}
