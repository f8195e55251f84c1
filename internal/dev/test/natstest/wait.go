package natstest

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// Await calls missing every 20 ms until it returns "". On timeout it fails the test with the last result.
func Await(t testing.TB, missing func() string) {
	t.Helper()
	deadline := time.After(ready)
	tick := time.NewTicker(20 * time.Millisecond)
	defer tick.Stop()
	for {
		what := missing()
		if what == "" {
			return
		}
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatalf("not within %v: %s", ready, what)
		}
	}
}

// AwaitLeader waits until JetStream has a leader that sees all JetStream servers as current peers.
func AwaitLeader(t testing.TB, servers []*server.Server) {
	t.Helper()
	servers = slices.DeleteFunc(slices.Clone(servers), func(s *server.Server) bool { return !s.JetStreamEnabled() })
	Await(t, func() string {
		for _, s := range servers {
			if s.JetStreamIsLeader() && len(s.JetStreamClusterPeers()) == len(servers) {
				return missingPeers(Must(s.Jsz(nil))(t).Meta, len(servers))
			}
		}
		return fmt.Sprintf("a JetStream leader with %d peers", len(servers))
	})
}

// missingPeers checks the leader's view of its peers. Followers know only the leader.
func missingPeers(meta *server.MetaClusterInfo, servers int) string {
	current := 1
	if meta != nil {
		for _, r := range meta.Replicas {
			if r.Current && !r.Offline {
				current++
			}
		}
	}
	if current == servers {
		return ""
	}
	return fmt.Sprintf("JetStream peers that are current: got %d, want %d", current, servers)
}

// AwaitRoutes returns once every server has a route to every other.
func AwaitRoutes(t testing.TB, servers []*Server) {
	t.Helper()
	Await(t, func() string {
		for _, s := range servers {
			remotes := map[string]bool{}
			for _, r := range Must(s.Routez(nil))(t).Routes {
				remotes[r.RemoteID] = true
			}
			if len(remotes) != len(servers)-1 {
				return fmt.Sprintf("routes of %s: got %d servers, want %d", s.Name(), len(remotes), len(servers)-1)
			}
		}
		return ""
	})
}

// awaitGateways returns once every server has its outbound gateway to every other cluster and has been reached by it.
func awaitGateways(t testing.TB, clusters []Cluster, servers [][]*Server) {
	t.Helper()
	Await(t, func() string {
		gatewayz := make([][]server.Gatewayz, len(clusters))
		for i, own := range servers {
			for _, s := range own {
				gatewayz[i] = append(gatewayz[i], *Must(s.Gatewayz(nil))(t))
			}
		}
		return missingGateways(clusters, gatewayz)
	})
}

// missingGateways describes a gateway connection that is not up yet, or returns "". An outbound gateway may go to any server of the remote
// cluster, so inbound ones are counted per cluster.
func missingGateways(clusters []Cluster, gatewayz [][]server.Gatewayz) string {
	for i, own := range gatewayz {
		inbound := map[string]int{}
		for k, g := range own {
			if got := len(g.OutboundGateways); got != len(clusters)-1 {
				return fmt.Sprintf("outbound gateways of %s%d: got %d, want %d", clusters[i].Name, k+1, got, len(clusters)-1)
			}
			for name, conns := range g.InboundGateways {
				inbound[name] += len(conns)
			}
		}
		for j, remote := range clusters {
			if i != j && inbound[remote.Name] != remote.Size {
				return fmt.Sprintf("gateways from %s into %s: got %d, want %d", remote.Name, clusters[i].Name, inbound[remote.Name], remote.Size)
			}
		}
	}
	return ""
}

// awaitWhole waits until all routes, gateways and the leaf node are up, and JetStream has a leader with current peers.
func (f *Fleet) awaitWhole(t testing.TB) {
	t.Helper()
	nc := f.Clusters[0][0].Connect(t, f.System.User(t, jwt.Permissions{}))
	defer nc.Close()
	servers := 0
	for _, c := range f.Clusters {
		servers += len(c)
	}
	answers := servers
	if f.layout.Leaf == "SYS" {
		answers++
	}
	Await(t, func() string {
		varz, what := ask[server.Varz](t, nc, "VARZ", answers)
		if what != "" {
			return what
		}
		if f.Leaf != nil && varz[f.Clusters[0][0].name].Leafs == 0 {
			return "the leaf node"
		}
		if what := f.missingRoutes(varz); what != "" {
			return what
		}
		if what := f.missingGateways(t, nc, answers); what != "" {
			return what
		}
		return missingLeader(varz)
	})
	// The leader places a stream only on servers whose statistics it has, and it may have missed the first ones. A ping without a reply
	// subject makes every server broadcast them, before it answers the next request.
	OK(t, nc.Publish("$SYS.REQ.SERVER.PING", nil))
	Await(t, func() string {
		_, what := ask[server.Varz](t, nc, "VARZ", answers)
		return what
	})
}

func (f *Fleet) missingRoutes(varz map[string]server.Varz) string {
	for _, c := range f.Clusters {
		for _, p := range c {
			if got := varz[p.name].Remotes; got != len(c)-1 {
				return fmt.Sprintf("servers that %s has a route to: got %d, want %d", p.name, got, len(c)-1)
			}
		}
	}
	return ""
}

func (f *Fleet) missingGateways(t testing.TB, nc *nats.Conn, answers int) string {
	t.Helper()
	if len(f.Clusters) == 1 {
		return ""
	}
	gatewayz, what := ask[server.Gatewayz](t, nc, "GATEWAYZ", answers)
	if what != "" {
		return what
	}
	own := make([][]server.Gatewayz, len(f.Clusters))
	for i, c := range f.Clusters {
		for _, p := range c {
			own[i] = append(own[i], gatewayz[p.name])
		}
	}
	return missingGateways(f.layout.Clusters, own)
}

// missingLeader looks for the leader among the servers that run JetStream.
func missingLeader(varz map[string]server.Varz) string {
	running, leader := 0, (*server.MetaClusterInfo)(nil)
	for name, v := range varz {
		if v.JetStream.Config == nil {
			continue
		}
		running++
		if meta := v.JetStream.Meta; meta != nil && meta.Leader == name {
			leader = meta
		}
	}
	switch {
	case running < 2: // no group is formed
		return ""
	case leader == nil:
		return "a JetStream leader"
	default:
		return missingPeers(leader, running)
	}
}

// ask returns the answers of n servers by server name, or a description of the missing answers.
func ask[T any](t testing.TB, nc *nats.Conn, kind string, n int) (map[string]T, string) {
	t.Helper()
	out := map[string]T{}
	for _, a := range Ping(t, nc, kind, "", n, 200*time.Millisecond) {
		var v T
		if err := json.Unmarshal(a.Data, &v); err != nil {
			t.Fatalf("%s of %s: %v", kind, a.Server.Name, err)
		}
		out[a.Server.Name] = v
	}
	if len(out) < n {
		return nil, fmt.Sprintf("answers to %s: got %d, want %d", kind, len(out), n)
	}
	return out, ""
}
