// Package census answers the question which servers exist (docs/design/checks.md#knowing-that-all-servers-answered).
//
// [Take] asks the servers behind one connection, and [Join] works out from their answers who is silent. A [Roll] joins the censuses of
// several brokers with what earlier runs have seen, and accounts for each server: it has answered, it does not matter, or it is a [Gap].
// [Audience] sends further questions to the servers that were counted.
package census

import (
	"cmp"
	"net"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/nats-io/jwt/v2"
	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/greeting"
)

// Server is what one server says of itself and its connections. What it has not said is nil or zero.
type Server struct {
	ID, Name, Cluster string
	Version           string

	Routes   []Peer
	Gateways map[string][]string // the ids of the connected servers, by cluster
	Leaves   []Leaf

	Alone     bool     // it has no cluster listener
	Hides     bool     // Routes may lack some, because it was not asked as by a system user
	Listener  Listener // for routes
	Dials     []string // the account of each configured leaf node remote
	RouteURLs []string // as configured
	Remotes   []string // the clusters that its gateways are configured for
	JetStream bool
	Group     *Group
	LeafCount int // known even if Leaves is not

	Trust
	MaxPayload int
	Unpinned   int           // logins that it has refused because of resolver_pinned_accounts
	Ahead      time.Duration // how far its clock is certainly ahead of the local one; negative if behind
	Uptime     time.Duration
	Resolver   Resolver
}

// Listener is where a server takes routes. Port is 0 if that is not known.
type Listener struct {
	Host string
	Port int
}

// Routed reports whether one of some configured routes leads to the server, and whether their addresses show that.
func (s *Server) Routed(routes []string) (routed, decided bool) {
	own := net.ParseIP(s.Listener.Host)
	decided = s.Listener.Port > 0
	for _, route := range routes {
		host, port, err := net.SplitHostPort(greeting.Address(route))
		if err == nil && strings.Contains(route, ":") && port != strconv.Itoa(s.Listener.Port) {
			continue
		}
		label, _, _ := strings.Cut(host, ".")
		if host != "" && (host == s.Listener.Host || label == s.Name || host == "localhost" || host == "127.0.0.1") {
			return true, true
		}
		decided = decided && net.ParseIP(host) != nil && own != nil && !own.IsUnspecified()
	}
	return false, decided
}

// Peer is the server at the other end of a route. ID is "" if only its name is known.
type Peer struct{ ID, Name string }

// Leaf is a leaf node connection, seen from either end.
type Leaf struct {
	Name    string // of the other server
	Account string // on this side
}

// Group is a server's view of JetStream's meta group, which spans a supercluster. A server without a cluster is a group of one.
type Group struct {
	Domain string
	Size   int
	Peers  []string // nats-server 2.12 names them all only on the leader
	Leader string   // "" while it knows none
}

// Resolver says whether a server catches up by itself after it was away.
type Resolver int

// The kinds of resolver.
const (
	UnknownResolver Resolver = iota
	FullResolver
	CacheResolver // or any other that does not synchronize
)

// Trust is whom a server trusts.
type Trust struct {
	Operators []*jwt.OperatorClaims `json:"trusted_operators_claim"`
	Tokens    []string              `json:"trusted_operators_jwt"` // none if a program embeds the server without a configuration file
	System    string                `json:"system_account"`
}

// Keys returns the keys that may sign accounts.
func (t Trust) Keys() (keys []string) {
	for _, op := range t.Operators {
		keys = append(keys, op.SigningKeys...)
		if !op.StrictSigningKeyUsage {
			keys = append(keys, op.Subject)
		}
	}
	return keys
}

// Census is the servers of one broker: those that one request reaches, and those that they know of.
type Census struct {
	Connected *Server   // the server of the connection; it is among Servers if it has answered
	Servers   []*Server // those that have answered, sorted by name and id
	Address   string    // of the connection, or ""
	TimedOut  bool      // a server with a live connection has not answered in time

	clusters map[string]*Cluster
	orphans  []string          // JetStream peers that no cluster knows
	assets   map[string]assets // by server id; see estimate
}

// Join returns the census that the answers give.
func Join(connected *Server, answered []*Server) *Census {
	c := &Census{Connected: connected, Servers: slices.Clone(answered), clusters: map[string]*Cluster{}}
	slices.SortFunc(c.Servers, func(a, b *Server) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	byName := slice.Group(c.Servers, func(s *Server) string { return s.Name })
	for _, s := range c.Servers {
		c.Cluster(s.Cluster).add(s)
		c.addGateways(s)
		c.addLeaves(s, byName)
	}
	c.addPeers()
	return c
}

// Home returns the cluster of the connected server.
func (c *Census) Home() *Cluster { return c.Cluster(c.Connected.Cluster) }

// Clusters returns the connected server's cluster, and then the others by name.
func (c *Census) Clusters() []*Cluster {
	home := c.Home()
	others := slice.Filter(sorted.Values(c.clusters), func(other *Cluster) bool { return other != home })
	return append([]*Cluster{home}, others...)
}

// Has reports whether the server with an id has answered.
func (c *Census) Has(id string) bool {
	return slices.ContainsFunc(c.Servers, func(s *Server) bool { return s.ID == id })
}

// Far reports whether a server answers over a leaf node connection.
func (c *Census) Far(s *Server) bool {
	if s.ID == c.Connected.ID || s.Cluster != "" && s.Cluster == c.Connected.Cluster {
		return false
	}
	return !slices.ContainsFunc(c.Home().Members, func(m *Server) bool { return m.Gateways[s.Cluster] != nil || slices.Contains(m.Remotes, s.Cluster) })
}

// OwnLogins reports whether a server has shown that it admits no user of the connected server's operator.
func (c *Census) OwnLogins(s *Server) bool {
	ours := c.Connected.Keys()
	if len(ours) == 0 || s.System == "" || s.System == c.Connected.System || !c.Far(s) {
		return false
	}
	hidden := len(s.Operators) == 0 && nkeys.IsValidPublicAccountKey(s.System) // it is configured with bare keys
	return !hidden && !slices.ContainsFunc(s.Keys(), func(key string) bool { return slices.Contains(ours, key) })
}

// Members returns the servers that have answered, without those that have logins of their own.
func (c *Census) Members() []*Server { return slices.DeleteFunc(slices.Clone(c.Servers), c.OwnLogins) }

// Names returns the names of servers by their ids.
func Names(servers []*Server) map[string]string {
	names := map[string]string{}
	for _, s := range servers {
		names[s.ID] = s.Name
	}
	return names
}

// Absent returns the servers of all clusters that are known to exist, and have not answered.
func (c *Census) Absent() (all []Absentee) {
	for _, cluster := range c.Clusters() {
		all = append(all, cluster.Absent()...)
	}
	return all
}

// Awaits reports whether a live connection leads to a server that has not answered.
func (c *Census) Awaits() bool {
	return !c.Has(c.Connected.ID) || slices.ContainsFunc(c.Absent(), func(a Absentee) bool { return a.Source != ByJetStream })
}

// Regions returns the clusters that a gateway is configured for, and of which no server has answered.
func (c *Census) Regions() (names []string) {
	for _, s := range c.Members() {
		names = sorted.Set(names, s.Remotes)
	}
	return slices.DeleteFunc(names, func(name string) bool { return c.clusters[name] != nil && len(c.clusters[name].Members) > 0 })
}

// MaxPayload returns the size of the largest message that every server takes, or 0 if none has said.
func (c *Census) MaxPayload() (least int) {
	for _, s := range c.Servers {
		if s.MaxPayload > 0 {
			least = min(cmp.Or(least, s.MaxPayload), s.MaxPayload)
		}
	}
	return least
}

// joinTime is how long after a cluster's first server the others may still be starting.
const joinTime = 30 * time.Second

// unseenPeer begins the name that a server gives to a peer from which it has not heard since its own start.
const unseenPeer = "Server name unknown"

// Forming reports whether a JetStream cluster has just started, and lacks only servers that have never joined it. stated is the number
// of servers that the user expects, or 0.
func Forming(answered []*Server, stated int) bool {
	grouped := slice.Filter(answered, func(s *Server) bool { return s.Group != nil && !s.Alone })
	var seen []string
	size := 0
	for _, s := range grouped {
		if s.Uptime >= joinTime {
			return false
		}
		size = max(size, s.Group.Size)
		seen = sorted.Set(seen, s.Group.Peers, []string{s.Name})
	}
	seen = slices.DeleteFunc(seen, func(name string) bool { return strings.HasPrefix(name, unseenPeer) })
	short := len(grouped) < size || len(answered) < stated
	return short && len(grouped) > 0 && len(seen) == len(grouped)
}
