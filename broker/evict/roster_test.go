package evict

import (
	"testing"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func long(t *testing.T) {
	if testing.Short() {
		t.Skip("starts a cluster")
	}
	t.Parallel()
}

func TestDeadServerRefuses(t *testing.T) {
	t.Parallel()
	servers := natstest.StartCluster(t, 3)
	s := servers[0]
	var conns []*nats.Conn
	for _, at := range servers {
		conns = append(conns, at.Connect(t, tagged(t, s.Account, aliceTag), nats.NoReconnect()))
	}
	e := evictorAt(t, s, s.System, s.Account)
	awaitEviction(t, e)
	for i, nc := range conns {
		if alive(nc) {
			t.Errorf("still connected to server %d", i+1)
		}
	}
	servers[2].Shutdown()
	reachable := s.Connect(t, tagged(t, s.Account, aliceTag), nats.NoReconnect())
	natstest.Await(t, func() string {
		if wantRefused(t, e, ErrIncomplete, "no answer from n3"); alive(reachable) {
			return "a refused eviction left a connection that it could see"
		}
		return ""
	})
}

func TestLongFrozenAndKilledServers(t *testing.T) {
	long(t)
	fleet := natstest.StartProcesses(t, 3)
	for i, p := range fleet.All() {
		e := evictorAt(t, fleet.All()[(i+1)%3], fleet.System, fleet.Account)
		own := evictorAt(t, p, fleet.System, fleet.Account)
		awaitEviction(t, e)
		nc := p.Connect(t, tagged(t, fleet.Account, aliceTag), nats.NoReconnect())
		p.Freeze()
		wantRefused(t, e, ErrIncomplete, "no answer from "+p.Name())
		wantRefused(t, own, ErrIncomplete, "no answer from "+p.Name())
		p.Thaw()
		if awaitEviction(t, e); alive(nc) {
			t.Errorf("still connected to %s after the thaw", p.Name())
		}
		p.Kill()
		wantRefused(t, e, ErrIncomplete, "no answer from "+p.Name())
		p.Restart()
		awaitEviction(t, e)
	}
}

func TestLongRemovedServer(t *testing.T) {
	long(t)
	servers := natstest.StartCluster(t, 3)
	s := servers[0]
	e := evictorAt(t, s, s.System, s.Account)
	awaitEviction(t, e)
	admin := s.Connect(t, tagged(t, s.System))
	must(admin.Request("$JS.API.SERVER.REMOVE", []byte(`{"peer":"n3"}`), patience))
	natstest.Await(t, func() string {
		if servers[2].JetStreamEnabled() {
			return "n3 still runs JetStream"
		}
		return ""
	})
	wantRefused(t, e, ErrTopology, "n3") // the server still accepts clients
	servers[2].Shutdown()
	awaitEviction(t, e)
}

func TestLongGatewayRefuses(t *testing.T) {
	long(t)
	s := natstest.StartSupercluster(t, []natstest.Cluster{{Name: "east", Size: 2}, {Name: "west", Size: 2}})[0][0]
	wantRefused(t, evictorAt(t, s, s.System, s.Account), ErrTopology, "gateway to west")
}

func TestLeafNodeRefuses(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, natstest.LeafListener)
	e := evictorAt(t, s, s.System, s.Account)
	s.StartLeaf(t, s.System)
	wantEvicted(t, e, 0)
	s = natstest.Start(t, natstest.LeafListener)
	s.StartLeaf(t, s.Account)
	wantRefused(t, evictorAt(t, s, s.System, s.Account), ErrTopology, "leaf node")
}

func TestNoJetStreamRefuses(t *testing.T) {
	t.Parallel()
	s := natstest.Start(t, func(o *natsserver.Options) { o.JetStream = false })
	wantRefused(t, evictorAt(t, s, s.System, s.Account), ErrTopology, "without JetStream")
}
