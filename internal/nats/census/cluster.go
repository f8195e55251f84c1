package census

import (
	"cmp"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// Cluster is the evidence of which servers belong to one cluster. It compares sets, not counts: in a count, an answer from another cluster
// could hide a server that is down.
type Cluster struct {
	Name    string
	Members []*Server // those that have answered
	Stated  int       // how many the user expects, or 0

	routed   map[Peer]bool   // the servers that have reported their routes, and those that the routes lead to
	gateways map[string]bool // ids of the servers that other clusters' gateways connect to
	leaves   map[string]bool // names of the servers that other clusters have leaf node connections with
	peers    map[string]bool // names of this cluster's servers in JetStream's meta group
	urls     map[string]bool // configured routes; they name addresses, so they can only confirm a number
	greeted  []Absentee      // servers that were found at an address
	unnamed  bool            // the meta group is larger than the peers that it names
}

// Absentee is a server that is known to exist, and has not answered.
type Absentee struct {
	Peer
	Source string // what knows of it
}

// The sources of an [Absentee].
const (
	ByRoute     = "a route"
	ByJetStream = "JetStream's peers"
	ByGateway   = "a gateway"
	ByLeaf      = "a leaf node connection"
	ByAddress   = "the address " // followed by it
)

// String names the server and its source.
func (a Absentee) String() string { return a.Name + " (by " + a.Source + ")" }

// Cluster returns the cluster of a name, and adds it if it is new.
func (c *Census) Cluster(name string) *Cluster {
	if c.clusters[name] == nil {
		c.clusters[name] = &Cluster{Name: name, routed: map[Peer]bool{}, gateways: map[string]bool{}, leaves: map[string]bool{},
			peers: map[string]bool{}, urls: map[string]bool{}}
	}
	return c.clusters[name]
}

func (c *Cluster) add(s *Server) {
	c.Members = append(c.Members, s)
	if s.Routes != nil {
		c.routed[Peer{s.ID, s.Name}] = true
	}
	for _, p := range s.Routes {
		c.routed[p] = true
	}
	for _, url := range s.RouteURLs {
		c.urls[strings.Replace(url, "localhost:", "127.0.0.1:", 1)] = true
	}
	if s.Alone {
		c.urls["without a cluster listener: "+s.ID] = true
	}
}

// addGateways records a server's gateway connections. Every server of a remote cluster connects to some server of this one, so their
// reports together name the whole remote cluster.
func (c *Census) addGateways(s *Server) {
	for cluster, ids := range s.Gateways {
		for _, id := range ids {
			c.Cluster(cluster).gateways[id] = true
		}
	}
}

// addLeaves records a server's leaf node connections under the cluster of the other end. A leaf node in the system account answers like any
// other server. Until it does, its name stands for its cluster.
func (c *Census) addLeaves(s *Server, byName map[string][]*Server) {
	for _, l := range s.Leaves {
		apart := func(o *Server) bool { return o != s && (o.Cluster != s.Cluster || o.Cluster == "") } // a leaf node without a name has no cluster
		if other := slice.Find(byName[l.Name], apart); other != nil {
			c.Cluster(other.Cluster).leaves[l.Name] = true
		} else if l.Account == s.System {
			c.Cluster(l.Name).leaves[l.Name] = true
		}
	}
}

// addPeers gives each peer of JetStream to the cluster that knows its name.
func (c *Census) addPeers() {
	grouped := slice.Filter(c.Servers, func(s *Server) bool { return s.Group != nil })
	named := map[string][]string{} // by domain
	for _, s := range grouped {
		if s.Group.Size > 1 || !s.Alone {
			named[s.Group.Domain] = slice.AppendNew(named[s.Group.Domain], s.Name)
			named[s.Group.Domain] = slice.AppendNew(named[s.Group.Domain], s.Group.Peers...)
		}
	}
	of := map[string][]*Cluster{}
	for _, cluster := range c.clusters {
		for p := range cluster.routed {
			of[p.Name] = append(of[p.Name], cluster)
		}
		for _, m := range cluster.Members {
			of[m.Name] = append(of[m.Name], cluster)
		}
	}
	for _, s := range grouped {
		own := c.Cluster(s.Cluster)
		own.peers[s.Name] = true
		own.unnamed = own.unnamed || s.Group.Size > max(1, len(named[s.Group.Domain]))
		for _, name := range s.Group.Peers {
			switch {
			case slices.Contains(of[name], own), of[name] == nil && c.OwnLogins(s):
				own.peers[name] = true
			case of[name] == nil:
				c.orphans = slice.AppendNew(c.orphans, name)
			}
		}
	}
}

// Expect records how many servers the user has stated for the connected cluster and for others; 0 states nothing. It then assigns each
// JetStream peer whose cluster is unknown: to a cluster that has fewer servers than stated, or else to the connected cluster.
func (c *Census) Expect(servers int, clusters map[string]int) {
	c.Home().Stated = servers
	for name, n := range clusters {
		c.Cluster(name).Stated = cmp.Or(n, c.Cluster(name).Stated)
	}
	short := func(o *Cluster) bool { return o.Stated > len(o.Members)+len(o.Absent()) }
	for _, name := range sorted.Set(c.orphans) {
		cmp.Or(slice.Find(sorted.Values(c.clusters), short), c.Home()).peers[name] = true
	}
	c.orphans = nil
}

// Greeted records a server that was found at an address of the broker. A leaf node outside the system account cannot answer, and so is not
// absent.
func (c *Census) Greeted(address string, s *Server) {
	isLeaf := slices.ContainsFunc(c.Servers, func(hub *Server) bool {
		return slices.ContainsFunc(hub.Leaves, func(l Leaf) bool { return l.Name == s.Name })
	})
	if !c.Has(s.ID) && !isLeaf {
		cluster := c.Cluster(s.Cluster)
		cluster.greeted = append(cluster.greeted, Absentee{Peer{s.ID, cmp.Or(s.Name, s.ID)}, ByAddress + address})
	}
}

// Absent returns the servers that have not answered, sorted by name. Each is listed once, under the first source that knows it.
func (c *Cluster) Absent() (absent []Absentee) {
	ids, names := map[string]bool{}, map[string]bool{}
	for _, m := range c.Members {
		ids[m.ID] = true
		names[m.Name] = true
	}
	add := func(p Peer, source string) {
		if p.ID != "" && ids[p.ID] || p.ID == "" && names[p.Name] {
			return
		}
		absent = append(absent, Absentee{p, source})
		ids[p.ID] = true
		names[p.Name] = true
	}
	for p := range c.routed {
		add(p, ByRoute)
	}
	for _, a := range c.greeted {
		add(a.Peer, a.Source)
	}
	for name := range c.peers {
		add(Peer{Name: name}, ByJetStream)
	}
	for id := range c.gateways {
		add(Peer{id, id}, ByGateway)
	}
	for name := range c.leaves {
		add(Peer{Name: name}, ByLeaf)
	}
	slices.SortFunc(absent, func(a, b Absentee) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return absent
}

const routes = "routes"

// Agreeing returns the sources that name exactly the servers that have answered.
func (c *Cluster) Agreeing() (sources []string) {
	n := len(c.Members)
	whole := len(c.Absent()) == 0
	add := func(source string, agrees bool) {
		if agrees && n > 0 {
			sources = append(sources, source)
		}
	}
	add(routes, whole && !slices.ContainsFunc(c.Members, func(m *Server) bool { return !c.routed[Peer{m.ID, m.Name}] }))
	add("gateways", whole && len(c.gateways) == n)
	add("leaf node connections", whole && len(c.leaves) == n)
	add("JetStream peers", whole && len(c.peers) == n && !c.unnamed)
	add("configured route URLs", len(c.urls) == n)
	return sources
}

// Proven reports whether the answers show that no server is missing. A cluster is a full mesh, so its routes are enough, unless a
// configuration or JetStream counts more. Then only JetStream can overrule the configuration, which may have two addresses of one server.
func (c *Cluster) Proven() bool {
	sources := c.Agreeing()
	n := len(c.Members)
	configuresMore := (len(c.urls) > n || c.deadRoute() != "") && len(c.peers) != n
	hidden := slices.ContainsFunc(c.Members, func(s *Server) bool { return s.Hides })
	if hidden || configuresMore || c.unnamed {
		return false
	}
	return len(sources) >= 2 || slices.Contains(sources, routes)
}

// deadRoute returns a configured route that leads to none of the members, or "". The route of a lone server must be shown to be its own.
func (c *Cluster) deadRoute() string {
	var routes []string
	for _, s := range c.Members {
		routes = sorted.Set(routes, s.RouteURLs)
	}
	for _, route := range routes {
		mayLead := func(s *Server) bool {
			routed, decided := s.Routed([]string{route})
			return routed || s.Listener.Port <= 0 || !decided && len(c.Members) > 1
		}
		if !slices.ContainsFunc(c.Members, mayLead) {
			return route
		}
	}
	return ""
}
