//go:build integration

package checks_test

import (
	"strings"
	"testing"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// With cluster_traffic: owner, a subscriber of $NRG.> receives the messages of replicated streams.
func TestRaftIsHeard(t *testing.T) {
	t.Parallel()
	servers := natstest.StartCluster(t, 3)
	s := servers[0]
	for _, each := range servers {
		each.UpdateAccount(t, s.Account, func(c *jwt.AccountClaims) { c.ClusterTraffic = jwt.ClusterTrafficOwner })
	}
	b := &powerBench{t: t, s: s, nc: s.Connect(t, s.User(t, jwt.Permissions{}))}
	spy, own := b.subscriber("$NRG.>"), b.subscriber("o.b")
	spy.fires("A034", true)
	own.fires("A034", false)
	own.deaf("$NRG.>")
	js, err := natstest.JetStream(b.nc)
	if err == nil {
		_, err = js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "S", Subjects: []string{"o.>"}, Storage: jetstream.MemoryStorage,
			Replicas: 3})
	}
	if err == nil {
		_, err = js.Publish(t.Context(), "o.a", []byte("stored and replicated"))
	}
	if err != nil {
		t.Fatal(err)
	}
	spy.hears(func(m natstest.Msg) bool {
		return strings.HasPrefix(m.Subject, "$NRG.") && strings.Contains(m.Data, "stored and replicated")
	})
}
