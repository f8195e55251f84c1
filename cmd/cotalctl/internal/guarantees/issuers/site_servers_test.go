//go:build integration && unix

package issuers

import (
	"fmt"
	"slices"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/natstest"
)

// topology is how the servers are joined.
type topology int

const (
	oneServer topology = iota
	inCluster
	withGateways
	withLeaf
)

var topologies = []topology{oneServer, inCluster, withGateways, withLeaf}

func (shape topology) String() string {
	return [...]string{"one server", "cluster", "gateways", "leaf"}[shape]
}

// node is a server in this process. Commands reach the first of a site, and the last is the farthest from it.
type node struct {
	*natstest.Server
	place natstest.Place
	leaf  bool
}

func (n *node) file() string  { return n.place.Name + ".conf" }
func (n *node) store() string { return n.place.Name + ".store" }

// region is the word by which a message may name the server or its cluster.
func (n *node) region() string {
	if gateway := n.Options().Gateway.Name; gateway != "" {
		return gateway
	}
	return n.place.Name
}

func (s *site) near() *node { return s.nodes[0] }
func (s *site) far() *node  { return s.nodes[len(s.nodes)-1] }

// layOut chooses the places of all servers but a leaf node, which joins later.
func (s *site) layOut() {
	var places []natstest.Place
	switch s.topology {
	case inCluster:
		places = natstest.Places(s.t, 3)
	case withGateways:
		places = natstest.Regions(s.t, natstest.Cluster{Name: "east", Size: 2}, natstest.Cluster{Name: "west", Size: 1})
	default:
		places = natstest.Places(s.t, 1)
	}
	s.nodes = slice.Map(places, func(at natstest.Place) *node { return &node{place: at} })
	s.through = s.nodes[:1]
}

// newLeaf adds a leaf node that does not run yet. hub is the address to which it must connect.
func (s *site) newLeaf() (leaf *node, hub string) {
	leaf = &node{place: natstest.Places(s.t, 1)[0], leaf: true}
	leaf.place.Name = "edge"
	s.nodes = append(s.nodes, leaf)
	return leaf, fmt.Sprint("127.0.0.1:", natstest.Must(s.near().Varz(nil))(s.t).LeafNode.Port)
}

func (s *site) optionsOf(n *node) *server.Options {
	options := natstest.Must(server.ProcessConfigFile(s.path(n.file())))(s.t)
	options.PidFile = "" // it would name the process of the tests
	options.PortsFileDir = ""
	options.NoLog = true
	return options
}

// startServers starts the servers that do not run, each on its file.
func (s *site) startServers() {
	for _, n := range s.nodes {
		if n.Server == nil || !n.Running() {
			n.Server = natstest.Run(s.t, s.optionsOf(n))
		}
	}
	s.awaitReady(s.nodes)
}

func serversOf(nodes []*node) []*natstest.Server {
	return slice.Map(nodes, func(n *node) *natstest.Server { return n.Server })
}

func (s *site) awaitReady(nodes []*node) {
	natstest.HastenElection(s.t, serversOf(nodes))
	natstest.AwaitReady(s.t, serversOf(nodes))
}

func (s *site) stopServers() {
	for _, n := range s.nodes {
		n.Stop()
	}
}

// cutOff leaves the far server to its own clients: it starts again without links, at an address that no command knows.
func (s *site) cutOff() {
	far := s.far()
	far.Stop()
	options := s.optionsOf(far)
	options.Port = server.RANDOM_PORT
	options.JetStream = false
	options.Cluster.Port = 0
	options.Routes = nil
	options.Gateway = server.GatewayOpts{}
	options.LeafNode.Remotes = nil
	far.Server = natstest.Run(s.t, options)
	rest := s.nodes[:len(s.nodes)-1]
	natstest.Until(s.t, "the links to close", func() bool {
		return !slices.ContainsFunc(rest, func(n *node) bool { return n.NumLeafNodes()+n.NumOutboundGateways() > 0 })
	})
	s.awaitReady(rest)
}

// clients lists the connections of the near server.
func (s *site) clients() []*server.ConnInfo {
	return natstest.Must(s.near().Connz(&server.ConnzOptions{Subscriptions: true}))(s.t).Conns
}
