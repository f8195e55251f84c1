package doctor

import (
	"cmp"
	"maps"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// cluster collects the evidence of which servers belong to one cluster.
type cluster struct {
	name     string
	members  []*member
	routed   map[string]string   // server names by id, from all reported routes
	gateways map[string]bool     // ids of the servers that other clusters' gateways connect to
	leafs    map[string]bool     // names of the servers that other clusters have leaf node connections with
	peers    map[string]bool     // names of this cluster's servers in the JetStream meta group
	urls     map[string]bool     // configured route URLs
	named    map[string]Identity // servers, by id, that were found at an address the operator gave but did not answer
	unnamed  bool                // the meta group's size does not match the peers that it names
	sources  sources
}

// sources records which kinds of evidence exist for a cluster's membership.
type sources struct{ routes, gateways, leafs, peers, urls bool }

func (v *view) cluster(name string) *cluster {
	c := v.clusters[name]
	if c == nil {
		c = &cluster{name: name, routed: map[string]string{}, gateways: map[string]bool{}, leafs: map[string]bool{}, peers: map[string]bool{},
			urls: map[string]bool{}, named: map[string]Identity{}}
		v.clusters[name] = c
	}
	return c
}

// addRoutes records the servers that members report routes to, and the reporting members themselves.
func (c *cluster) addRoutes() {
	for _, m := range c.members {
		if m.routes == nil || m.unlinked {
			continue
		}
		c.sources.routes = true
		c.routed[m.ID] = m.Name
		for _, r := range m.routes.Routes {
			c.routed[r.ID] = r.Name
		}
	}
}

// addGateways records m's gateway connections. Every server of a remote cluster connects to some server of m's cluster, so their reports
// together name the whole remote cluster.
func (v *view) addGateways(m *member) {
	if m.gateways == nil || m.unlinked {
		return
	}
	for _, remote := range m.gateways.Clusters {
		c := v.cluster(remote.Cluster)
		c.sources.gateways = true
		for _, p := range remote.Peers {
			c.gateways[p.ID] = true
		}
	}
}

// addLeafs records m's leaf node connections under the cluster of the remote server. A leaf node in the system account is expected to
// answer like any other server. Until it answers, its cluster is unknown, so its server name is used as the cluster name.
func (v *view) addLeafs(m *member) {
	if m.leafs == nil || m.unlinked {
		return
	}
	for _, l := range m.leafs.Leafs {
		i := slices.IndexFunc(v.members, func(other *member) bool { return other.Name == l.Name && other.Cluster != m.Cluster })
		name := l.Name
		switch {
		case i >= 0:
			name = v.members[i].Cluster
		case m.varz == nil || l.Account != m.varz.SystemAccount:
			continue
		}
		c := v.cluster(name)
		c.sources.leafs, c.leafs[l.Name] = true, true
	}
}

// addConfigured records the configured route URLs. They name addresses, not servers, so they can only confirm how many servers there are.
func (c *cluster) addConfigured() {
	for _, m := range c.members {
		if m.varz == nil || m.unlinked {
			continue
		}
		for _, u := range m.varz.RouteURLs {
			c.urls[u] = true
		}
		if m.varz.ClusterPort == 0 {
			c.urls["without a cluster listener: "+m.ID] = true
		}
	}
	c.sources.urls = len(c.urls) > 0
}

// addPeers records the servers of the JetStream meta group, which spans a whole supercluster. Each peer goes to the cluster that knows its
// name. A peer that no cluster knows is an orphan.
func (v *view) addPeers() {
	of := map[string][]*cluster{}
	for _, c := range v.clusters {
		for _, name := range c.known() {
			of[name] = append(of[name], c)
		}
	}
	orphans := map[string]bool{}
	for _, m := range v.members {
		if m.varz == nil || m.unlinked || m.varz.JetStream == nil {
			continue
		}
		meta, c := m.varz.meta(), v.cluster(m.Cluster)
		if meta == nil && m.varz.ClusterPort != 0 {
			continue
		}
		c.sources.peers = true
		c.peers[m.Name] = true
		if meta == nil {
			continue
		}
		c.unnamed = c.unnamed || meta.Size != len(meta.Peers)+1
		for _, p := range meta.Peers {
			switch {
			case slices.Contains(of[p], c):
				c.peers[p] = true
			case of[p] == nil:
				orphans[p] = true
			}
		}
	}
	v.orphans = slices.Sorted(maps.Keys(orphans))
}

// adopt finds a cluster for each JetStream peer that no cluster knows: one with fewer servers than stated, or else the connected cluster.
func (v *view) adopt(e Expect) {
	for _, name := range v.orphans {
		into := v.cluster(v.home)
		for _, other := range slices.Sorted(maps.Keys(v.clusters)) {
			if c := v.clusters[other]; v.statedServers(e, other) > len(c.members)+len(c.absent()) {
				into = c
				break
			}
		}
		into.sources.peers, into.peers[name] = true, true
	}
	v.orphans = nil
}

// known returns the names of the servers that answered or that a route leads to.
func (c *cluster) known() []string {
	names := slices.Collect(maps.Values(c.routed))
	for _, m := range c.members {
		names = append(names, m.Name)
	}
	return names
}

// missing describes each server that did not answer, with the source that says it exists.
func (c *cluster) missing() []string {
	return slice.Map(c.absent(), func(a absentee) string { return a.name + " (by " + a.source + ")" })
}

const byAddress = "the address "

// absentee is a server that is known to exist but did not answer.
type absentee struct{ name, source string }

func (c *cluster) absent() []absentee {
	ids, names := map[string]bool{}, map[string]bool{}
	for _, m := range c.members {
		ids[m.ID], names[m.Name] = true, true
	}
	var out []absentee
	add := func(id, name, source string) {
		if !ids[id] && !names[name] {
			out, names[name] = append(out, absentee{name, source}), true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(c.routed)) {
		if !ids[id] { // a server that restarted with a new id counts as missing under the old id
			out, names[c.routed[id]], ids[id] = append(out, absentee{c.routed[id], "a route"}), true, true
		}
	}
	for _, id := range slices.Sorted(maps.Keys(c.named)) {
		if !ids[id] {
			name := cmp.Or(c.named[id].Found.Name, id)
			out, names[name], ids[id] = append(out, absentee{name, byAddress + c.named[id].Address}), true, true
		}
	}
	for _, name := range slices.Sorted(maps.Keys(c.peers)) {
		add("", name, "JetStream's peers")
	}
	for _, id := range slices.Sorted(maps.Keys(c.gateways)) {
		add(id, id, "a gateway")
	}
	for _, name := range slices.Sorted(maps.Keys(c.leafs)) {
		add("", name, "a leaf node connection")
	}
	slices.SortStableFunc(out, func(a, b absentee) int { return cmp.Compare(a.name, b.name) })
	return out
}

// agreeing returns the kinds of evidence (routes, gateways and so on) that name exactly the servers that answered.
func (c *cluster) agreeing() []string {
	var out []string
	n, whole := len(c.members), len(c.absent()) == 0
	if c.sources.routes && len(c.routed) == n && whole {
		out = append(out, "routes")
	}
	if c.sources.gateways && len(c.gateways) == n && whole {
		out = append(out, "gateways")
	}
	if c.sources.leafs && len(c.leafs) == n && whole {
		out = append(out, "leaf node connections")
	}
	if c.sources.peers && !c.unnamed && len(c.peers) == n && whole {
		out = append(out, "JetStream peers")
	}
	if c.sources.urls && len(c.urls) == n {
		out = append(out, "configured route URLs")
	}
	return out
}
