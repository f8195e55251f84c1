package census

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/seeded"
)

// deployment is clusters that gateways join, and leaf nodes of the first server. Runs connect to that server.
type deployment struct {
	clusters      []drawnCluster
	leaves        []Leaf   // those outside the system account are asked at their own address
	peers, caches []string // the servers with JetStream, and those with a cache resolver
	leaderOnly    bool     // as in nats-server 2.12
}

type drawnCluster struct {
	name    string
	servers []string
	seeds   int // how many of them the configured routes name
}

func drawDeployment(t *rapid.T) (d deployment, servers []string) {
	for _, name := range []string{"east", "west", "north"}[:rapid.IntRange(1, 3).Draw(t, "clusters")] {
		c := drawnCluster{name: name}
		for i := range rapid.IntRange(1, 5).Draw(t, "size") {
			c.servers = append(c.servers, fmt.Sprint(name, i+1))
		}
		c.seeds = rapid.IntRange(1, len(c.servers)).Draw(t, "seeds")
		d.clusters = append(d.clusters, c)
		servers = append(servers, c.servers...)
	}
	d.peers = servers
	if rapid.Bool().Draw(t, "some lack JetStream") {
		d.peers = drawSome(t, "peers", servers, 0)
	}
	d.leaderOnly = rapid.Bool().Draw(t, "leader only")
	for i, account := range rapid.SliceOfN(rapid.SampledFrom([]string{"SYS", "APP"}), 0, 2).Draw(t, "leaves") {
		d.leaves = append(d.leaves, Leaf{fmt.Sprint("leaf", i+1), account})
	}
	servers = slices.Concat(servers, LeafNames(d.leaves))
	d.caches = drawSome(t, "caches", servers, 0)
	return d, servers
}

func drawSome(t *rapid.T, label string, names []string, least int) []string {
	return rapid.SliceOfNDistinct(rapid.SampledFrom(names), least, len(names), rapid.ID).Draw(t, label)
}

func without(names, away []string) []string {
	return slice.Filter(names, func(name string) bool { return !slices.Contains(away, name) })
}

// group returns a server's view of JetStream. The first running peer leads, if there is a quorum.
func (d deployment) group(name string, away []string) *Group {
	running := without(d.peers, away)
	led := 2*len(running) > len(d.peers)
	g := &Group{Size: len(d.peers)}
	switch {
	case !slices.Contains(d.peers, name):
		return nil
	case !d.leaderOnly || led && name == running[0]:
		g.Peers = d.peers
	case led:
		g.Peers = running[:1]
	}
	return g
}

// roll returns what a run finds while some servers are stopped.
func (d deployment) roll(m Memory, away []string) Roll {
	describe := func(s *Server) {
		s.Group = d.group(s.Name, away)
		if slices.Contains(d.caches, s.Name) {
			withCache(s)
		}
	}
	running := func(c drawnCluster) string { return strings.Join(without(c.servers, away), " ") }
	answers := make([][]*Server, 1) // by broker
	for _, c := range d.clusters {
		edits := []func(*Server){describe, withURLs(strings.Join(c.servers[:c.seeds], " "))}
		for _, other := range d.clusters {
			if other.name != c.name {
				edits = append(edits, withGateway(other.name, running(other)))
			}
		}
		answers[0] = append(answers[0], mesh(c.name, running(c), edits...)...)
	}
	hub := answers[0][0]
	hub.Leaves = append(hub.Leaves, slice.Filter(d.leaves, func(l Leaf) bool { return !slices.Contains(away, l.Name) })...)
	for _, l := range hub.Leaves {
		leaf := mesh(l.Name, l.Name, describe, withLeaf(hub.Name, l.Account))
		if l.Account == hub.System {
			answers[0] = append(answers[0], leaf...)
		} else {
			answers = append(answers, leaf)
		}
	}
	r := Roll{Memory: m, Running: map[string]bool{}}
	for _, servers := range answers {
		c := joined(servers)
		c.Address = c.Connected.Name + ":1"
		r.Running[c.Address] = true
		r.Brokers = append(r.Brokers, c)
	}
	return r
}

// After one run that has seen all servers, a run has a gap exactly if some are away. Runs with a gap do not wear that memory down.
func TestNoServerIsMissed(t *testing.T) {
	seeded.Check(t, func(t *rapid.T) {
		d, servers := drawDeployment(t)
		var memory Memory
		run := func(away ...string) {
			r := d.roll(memory, away)
			if gaps := called(r).Gaps; (len(gaps) > 0) != (len(away) > 0) {
				t.Fatalf("%+v with %v away and the memory %+v: got the gaps %v", d, away, memory, gaps)
			}
			memory = r.Remembered()
		}
		run()
		for _, name := range servers[1:] {
			run(name)
			run(drawSome(t, "away", servers[1:], 1)...)
		}
		run()
		if home := &d.clusters[0]; len(home.servers) > 1 { // a new server does not stand in for one that is away
			home.servers = append(home.servers, "new")
			run(home.servers[1])
			run()
		}
	})
}
