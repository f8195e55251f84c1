package doctor

import (
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// count joins the members' answers, and the servers at the operator's addresses.
func (v *view) count(named []Identity) {
	v.census = census.Join(v.connected.counted(), slice.Map(v.members, (*member).counted))
	for _, id := range named {
		if id.Found.ID != "" {
			v.census.Greeted(id.Address, id.Found.counted())
		}
	}
}

func (s Server) counted() *census.Server {
	return &census.Server{ID: s.ID, Name: s.Name, Cluster: s.Cluster}
}

// counted returns what the census may believe of a member.
func (m *member) counted() *census.Server {
	s := m.Server.counted()
	if m.unlinked {
		return s
	}
	if m.routes != nil {
		s.Routes = append([]census.Peer{}, slice.Map(m.routes.Routes, func(p Peer) census.Peer { return census.Peer(p) })...)
	}
	if m.gateways != nil {
		s.Gateways = map[string][]string{}
		for _, remote := range m.gateways.Clusters {
			s.Gateways[remote.Cluster] = slice.Map(remote.Peers, func(p Peer) string { return p.ID })
		}
	}
	if m.leafs != nil {
		s.Leaves = append([]census.Leaf{}, slice.Map(m.leafs.Leafs, func(l Leaf) census.Leaf { return census.Leaf(l) })...)
	}
	z := m.varz
	if z == nil {
		return s
	}
	s.System = z.SystemAccount
	s.MaxPayload = z.MaxPayload
	s.Alone = z.ClusterPort == 0
	for _, l := range z.Between {
		if l.Kind == "cluster" {
			s.Listener = census.Listener{Host: l.Host, Port: z.ClusterPort}
		}
	}
	s.RouteURLs = z.RouteURLs
	s.Remotes = slice.Map(z.GatewayURLs, func(r Remote) string { return r.Name })
	if meta := z.meta(); meta != nil {
		s.Group = &census.Group{Domain: z.JetStream.Domain, Size: meta.Size, Peers: meta.Peers, Leader: meta.Leader}
	} else if z.JetStream != nil && s.Alone {
		s.Group = &census.Group{Domain: z.JetStream.Domain, Size: 1}
	}
	return s
}

// settled reports whether all servers are known, and none is absent.
func (v *view) settled(e Expect) bool {
	v.census.Expect(e.Servers, e.Clusters)
	for _, c := range v.census.Clusters() {
		confirmed := c.Proven() || c.Stated > 0 && len(c.Agreeing()) > 0
		if !confirmed || len(c.Absent()) > 0 || len(c.Members) < c.Stated {
			return false
		}
	}
	return len(v.census.Regions()) == 0
}

// serverCount counts all known servers, including those that did not answer.
func (v *view) serverCount() int { return len(v.census.Servers) + len(v.census.Absent()) }

// unaskedLeaves names the servers behind leaf node connections that have not answered.
func (v *view) unaskedLeaves() []string {
	return census.LeafNames(census.Roll{Brokers: []*census.Census{v.census}}.Unasked())
}
