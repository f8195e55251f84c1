package census

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

func wantEqual(t *testing.T, what string, want, got any) {
	t.Helper()
	if diff := cmp.Diff(want, got, cmpopts.EquateEmpty()); diff != "" {
		t.Errorf("%s (-want +got):\n%s", what, diff)
	}
}

func idOf(name string) string { return "id-" + name }

// mesh returns the answers of servers that have routes to each other. Lists of names are separated by spaces.
func mesh(cluster, names string, edits ...func(*Server)) (servers []*Server) {
	all := strings.Fields(names)
	for _, name := range all {
		s := &Server{ID: idOf(name), Name: name, Cluster: cluster, Alone: cluster == "" || cluster == name, Routes: []Peer{}, Leaves: []Leaf{},
			Resolver: FullResolver, Trust: Trust{System: "SYS", Operators: []*jwt.OperatorClaims{jwt.NewOperatorClaims("operator")}}}
		for _, other := range all {
			if other != name {
				s.Routes = append(s.Routes, Peer{idOf(other), other})
			}
		}
		for _, edit := range edits {
			edit(s)
		}
		servers = append(servers, s)
	}
	return servers
}

func joined(clusters ...[]*Server) *Census { return Join(clusters[0][0], slices.Concat(clusters...)) }

func only(name string, edit func(*Server)) func(*Server) {
	return func(s *Server) {
		if s.Name == name {
			edit(s)
		}
	}
}

func withURLs(urls string) func(*Server) {
	return func(s *Server) { s.RouteURLs = strings.Fields(urls) }
}

func withPeers(size int, names string) func(*Server) {
	return func(s *Server) { s.Group = &Group{Size: size, Peers: strings.Fields(names)} }
}

func withLeaf(name, account string) func(*Server) {
	return func(s *Server) { s.Leaves = append(s.Leaves, Leaf{name, account}) }
}

func withGateway(cluster, connected string) func(*Server) {
	return func(s *Server) {
		s.Remotes = append(s.Remotes, cluster)
		if s.Gateways == nil {
			s.Gateways = map[string][]string{}
		}
		if connected != "" {
			s.Gateways[cluster] = slice.Map(strings.Fields(connected), idOf)
		}
	}
}

func withCache(s *Server) { s.Resolver = CacheResolver }

func withOwnLogins(s *Server) { s.Trust = Trust{System: "$SYS"} }

func TestJoin(t *testing.T) {
	type verdict struct {
		Absent         string
		Proven, Awaits bool
	}
	whole := verdict{Proven: true}
	for name, c := range map[string]struct {
		answered []*Server
		want     verdict
	}{
		"one server":                  {mesh("", "a"), whole},
		"all routes configured":       {mesh("c", "a b", withURLs("a:1 b:1")), whole},
		"a seed route":                {mesh("c", "a b d", withURLs("a:1")), whole},
		"more routes configured":      {mesh("c", "a b", withURLs("a:1 b:1 d:1")), verdict{}},
		"routes not reported":         {mesh("c", "a b", withURLs("a:1 b:1"), func(s *Server) { s.Routes = nil }), verdict{}},
		"a frozen server":             {mesh("c", "a b d")[:2], verdict{Absent: "d (by a route)", Awaits: true}},
		"a frozen peer is named once": {mesh("c", "a b d", withPeers(3, "a b d"))[:2], verdict{Absent: "d (by a route)", Awaits: true}},
		"a stopped peer":              {mesh("c", "a b", withPeers(3, "a b d")), verdict{Absent: "d (by JetStream's peers)"}},

		"only the leader names the peers": {mesh("c", "a b d", withPeers(3, "b"), only("b", withPeers(3, "a b d"))), whole},
		"only the leader names a stopped peer": {mesh("c", "a b", withPeers(3, "b"), only("b", withPeers(3, "a b d"))),
			verdict{Absent: "d (by JetStream's peers)"}},
		"no leader":                               {mesh("c", "a b d", withPeers(3, "")), whole},
		"no leader, and a stopped peer":           {mesh("c", "a b", withPeers(3, ""), withURLs("a:1")), verdict{}},
		"no leader, and as many servers as seeds": {mesh("c", "a", withPeers(3, ""), withURLs("a:1")), verdict{}},

		"localhost is an alias":        {mesh("c", "a b", withURLs("localhost:1 127.0.0.1:1 127.0.0.1:2")), whole},
		"JetStream overrules an alias": {mesh("c", "a b", withURLs("a:1 a.example:1 b:1"), withPeers(2, "a b")), whole},

		"a gateway to a silent server": {slices.Concat(mesh("c", "a", withGateway("west", "w x")), mesh("west", "w")),
			verdict{"id-x (by a gateway)", true, true}},
		"another cluster does not make up for a server": {slices.Concat(mesh("c", "a b")[:1], mesh("west", "b", func(s *Server) { s.ID = "other" })),
			verdict{Absent: "b (by a route)", Awaits: true}},
		"a silent leaf in the system account": {mesh("", "a", withLeaf("edge", "SYS")), verdict{"edge (by a leaf node connection)", true, true}},
		"a leaf in another account":           {mesh("", "a", withLeaf("edge", "APP")), whole},
	} {
		got := joined(c.answered)
		got.Expect(0, nil)
		wantEqual(t, name, c.want, verdict{strings.Join(slice.Map(got.Absent(), Absentee.String), ", "), got.Home().Proven(), got.Awaits()})
	}
}
