//go:build integration

package natstest_test

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestClusterHasOneJetStream(t *testing.T) {
	t.Parallel()
	servers := natstest.StartCluster(t, 3)
	nc := servers[2].Connect(t, servers[0].User(t, jwt.Permissions{}))
	js, err := natstest.LegacyJetStream(nc)
	if err != nil {
		t.Fatal(err)
	}
	info, err := js.AddStream(&nats.StreamConfig{Name: "S", Subjects: []string{"s.>"}, Replicas: 3, Storage: nats.MemoryStorage})
	if err != nil {
		t.Fatal(err)
	}
	if got := len(info.Cluster.Replicas); got != 2 {
		t.Errorf("replicas beside the leader: got %d, want 2", got)
	}
}

// A server without JetStream is no peer of those with it, and is not waited for.
func TestClusterWithoutJetStreamOnOne(t *testing.T) {
	t.Parallel()
	servers := natstest.StartCluster(t, 3, func(o *server.Options) { o.JetStream = o.ServerName != "n2" })
	got := make([]bool, len(servers))
	for i, s := range servers {
		got[i] = s.JetStreamEnabled()
	}
	if diff := cmp.Diff([]bool{true, false, true}, got); diff != "" {
		t.Errorf("JetStream is on (-want +got):\n%s", diff)
	}
}

func TestReadyLeavesNoStream(t *testing.T) {
	t.Parallel()
	for _, s := range natstest.StartCluster(t, 3) {
		if z := natstest.Must(s.Jsz(nil))(t); z.Accounts != 1 || z.Streams != 0 || z.Consumers != 0 {
			t.Errorf("%s: got %d accounts, %d streams and %d consumers, want only one account", s.Name(), z.Accounts, z.Streams, z.Consumers)
		}
	}
}

func TestReadyAfterTheLeaderStops(t *testing.T) {
	t.Parallel()
	servers := natstest.StartCluster(t, 3)
	leads := func(s *natstest.Server) bool { return s.JetStreamIsLeader() }
	others := slices.DeleteFunc(slices.Clone(servers), leads)
	if natstest.Unready(others) == "" {
		t.Error("the followers are ready without their leader")
	}
	servers[slices.IndexFunc(servers, leads)].Stop()
	natstest.AwaitReady(t, others, others[0].User(t, jwt.Permissions{}))
	if !slices.ContainsFunc(others, leads) {
		t.Error("the servers are ready, but none leads")
	}
}
