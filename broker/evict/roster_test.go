//go:build integration

package evict

import (
	"fmt"
	"slices"
	"testing"
	"time"

	natsserver "github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

func TestDeadServerRefuses(t *testing.T) {
	t.Parallel()
	servers := natstest.StartCluster(t, 3)
	s := servers[0]
	var conns []*nats.Conn
	for _, at := range servers {
		conns = append(conns, at.Connect(t, tagged(t, s.Account, aliceTag), nats.NoReconnect()))
	}
	e := evictorAt(t, s, s.System, s.Account)
	wantEvicted(t, e, 3)
	for i, nc := range conns {
		if alive(nc) {
			t.Errorf("still connected to server %d", i+1)
		}
	}
	servers[2].Shutdown()
	reachable := s.Connect(t, tagged(t, s.Account, aliceTag), nats.NoReconnect())
	natstest.AwaitReady(t, servers[:2])
	wantSilent(t, e, "n3", silence)
	if alive(reachable) {
		t.Error("a refused eviction left a connection that it could see")
	}
}

func TestLongFrozenAndKilledServers(t *testing.T) {
	t.Parallel()
	fleet := natstest.StartProcesses(t, 3)
	for i, p := range fleet.All() {
		e := evictorAt(t, fleet.All()[(i+1)%3], fleet.System, fleet.Account)
		own := evictorAt(t, p, fleet.System, fleet.Account)
		wantEvicted(t, e, 0)
		nc := p.Connect(t, tagged(t, fleet.Account, aliceTag), nats.NoReconnect())
		p.Freeze()
		wantSilent(t, e, p.Name(), silence)
		wantSilent(t, own, p.Name(), 100*time.Millisecond) // it gets no answer at all
		p.Thaw()
		fleet.AwaitReady(t)
		natstest.Must(e.Evict(t.Context(), alice))(t)
		if alive(nc) {
			t.Errorf("still connected to %s after the thaw", p.Name())
		}
		p.Kill()
		wantSilent(t, e, p.Name(), silence)
		p.Restart()
		fleet.AwaitReady(t)
		natstest.Must(e.Evict(t.Context(), alice))(t)
	}
}

func TestLongRemovedServer(t *testing.T) {
	t.Parallel()
	servers := natstest.StartCluster(t, 3)
	s := servers[0]
	e := evictorAt(t, s, s.System, s.Account)
	wantEvicted(t, e, 0)
	admin := s.Connect(t, tagged(t, s.System))
	natstest.Await(t, func() string {
		for _, left := range servers[:2] {
			if peers := left.JetStreamClusterPeers(); left.JetStreamIsLeader() && len(peers) == 2 && !slices.Contains(peers, "n3") {
				return ""
			}
		}
		// A cluster that has no leader just now does not answer, so ask until it has worked.
		_, err := admin.Request("$JS.API.SERVER.REMOVE", []byte(`{"peer":"n3"}`), 2*time.Second)
		return fmt.Sprint("n3 is still a peer; the last request: ", err)
	})
	natstest.OK(t, servers[2].DisableJetStream()) // as n3 does itself, but only if it hears of its removal
	natstest.Until(t, "n1 to know a group without n3", func() bool {
		meta := natstest.Must(s.Jsz(nil))(t).Meta
		listed := slices.ContainsFunc(meta.Replicas, func(p *natsserver.PeerInfo) bool { return p.Name == "n3" })
		return meta.Leader != "" && meta.Leader != "n3" && !listed
	})
	wantRefused(t, e, ErrTopology, "n3") // the server still accepts clients
	servers[2].Shutdown()
	natstest.AwaitReady(t, servers[:2])
	natstest.Must(e.Evict(t.Context(), alice))(t)
}

func TestLongGatewayInOneGroup(t *testing.T) {
	t.Parallel()
	regions := natstest.StartSupercluster(t, []natstest.Cluster{{Name: "east", Size: 2}, {Name: "west", Size: 2}})
	s := regions[0][0]
	far := regions[1][0]
	natstest.Answering(t, s.Connect(t, tagged(t, s.System)), 4)
	far.Connect(t, tagged(t, s.Account, "principal:"+alice), nats.NoReconnect())
	if dropped := natstest.Must(evictorAt(t, s, s.System, s.Account).Evict(t.Context(), alice))(t); dropped != 1 {
		t.Errorf("dropped %d connections in the other region, want 1", dropped)
	}
}

func TestLongGatewayRefuses(t *testing.T) {
	t.Parallel()
	onlyEast := func(o *natsserver.Options) { o.JetStream = o.Gateway.Name == "east" }
	s := natstest.StartSupercluster(t, []natstest.Cluster{{Name: "east", Size: 3}, {Name: "west", Size: 1}}, onlyEast)[0][0]
	natstest.Answering(t, s.Connect(t, tagged(t, s.System)), 4)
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

// wantSilent wants an eviction refused, because the named server does not answer within the timeout.
func wantSilent(t *testing.T, e *Evictor, name string, timeout time.Duration) {
	t.Helper()
	e.config.Timeout = timeout
	wantRefused(t, e, ErrIncomplete, "no answer from "+name)
	e.config.Timeout = patience
}
