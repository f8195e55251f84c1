package conf

import (
	"cmp"
	"slices"
	"strconv"

	"github.com/nats-io/nats.go"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// A configuration gives apply no login of the system account. So the census has what a login at each server shows, and what the file says.

const lag = "a server that is left out keeps its old users until it loads the new files"

// joinsOthers reports whether the server may be connected to other servers.
func (s *config) joinsOthers() bool {
	return cmp.Or(s.Root.Get("cluster"), s.Root.Get("gateway"), s.Root.Get("leafnodes")) != nil
}

// answersIn reports whether servers answer an account's requests about itself.
func (s *config) answersIn(account string) bool {
	return !s.Root.Get("no_system_account").True() && account != s.SystemAccount()
}

// describe adds what a connection in one account shows of its server.
func (r *rollout) describe(s *server, nc *nats.Conn, account string) {
	s.id = nc.ConnectedServerId()
	s.name = nc.ConnectedServerName()
	s.cluster = nc.ConnectedClusterName()
	mayList := (r.rec.Lists || r.conf.takesLeaves()) && r.conf.answersIn(account) && r.permissions(nc).Pub.Allow.Contains(census.OwnConnections)
	if !mayList {
		return
	}
	// After a reload, such a request gets only the first of its answers. So it names the server.
	one := census.Audience{Conn: nc, Servers: map[string]string{s.id: s.name}, Wait: r.Timeout}
	all, err := one.Connections(r.Context, census.OwnConnections, map[string]any{"server_name": s.name, "exact_match": true, "auth": true})
	s.unlisted = cmp.Or(s.unlisted, err)
	for _, c := range all {
		if c.Kind == "Leafnode" && c.Server == s.id {
			c.Account = account
			c.Start = r.Now().Add(-c.Age) // the server's clock may differ
			s.leaves = append(s.leaves, c)
		}
	}
}

// withRemembered adds the servers at the addresses of earlier runs. Another program may have such an address by now.
func (r *rollout) withRemembered(found []server) []server {
	memory := r.Roll(r.rec.Servers).Memory
	known := slices.Concat(sorted.Values(memory.Members)...)
	known = append(known, slice.Map(memory.Seen, func(s census.Seen) string { return s.Name })...)
	asked := slice.Map(r.addresses, census.Address)
	for _, s := range r.askAll(slice.Filter(memory.Addresses, func(at string) bool { return !slices.Contains(asked, at) })) {
		ours := s.admits || s.name != "" && slices.Contains(known, s.name)
		if ours && !slices.ContainsFunc(found, func(other server) bool { return other.id == s.id }) {
			found = append(found, s)
		}
	}
	return slices.DeleteFunc(found, func(s server) bool { return !s.admits && s.id != r.home && s.name != "" && memory.Declares(s.name) })
}

// roll returns what is known of the servers. Each cluster counts as a broker, and so does each server without one.
func (r *rollout) roll() census.Roll {
	roll := r.Roll(r.rec.Servers)
	roll.Lag = lag
	roll.Running = map[string]bool{}
	found := slice.Filter(r.servers, func(s server) bool { return s.id != "" })
	groups := slice.Group(found, func(s server) string { return cmp.Or(s.cluster, s.id) })
	for _, group := range sorted.Values(groups) {
		members := slice.Map(group, func(s server) *census.Server { return r.counted(s, found) })
		at := len(roll.Brokers)
		if slices.ContainsFunc(group, func(s server) bool { return s.id == r.home }) {
			at = 0
			r.addConfigured(members, len(groups))
		}
		broker := census.Join(members[0], members)
		broker.Address = census.Address(group[0].url)
		roll.Brokers = slices.Insert(roll.Brokers, at, broker)
	}
	for _, s := range found {
		roll.Running[census.Address(s.url)] = true
	}
	return roll
}

func (r *rollout) counted(s server, all []server) *census.Server {
	c := &census.Server{ID: s.id, Name: s.name, Cluster: s.cluster, Routes: []census.Peer{}}
	if s.unlisted != nil {
		c.LeafCount = 1
		return c
	}
	for _, leaf := range s.leaves {
		c.Leaves = append(c.Leaves, census.Leaf{Name: cmp.Or(leaf.Client, hubOf(s, all)), Account: leaf.Account})
	}
	return c
}

// hubOf names the server that a leaf node has connected to. Only the hub's end of such a connection has a name.
func hubOf(leaf server, all []server) string {
	for _, s := range all {
		if slices.ContainsFunc(s.leaves, func(c census.Connection) bool { return c.Client == leaf.name }) {
			return s.name
		}
	}
	return "hub"
}

// addConfigured adds what the file says of the named cluster. If the servers may hide others, their routes count as unknown.
func (r *rollout) addConfigured(members []*census.Server, clusters int) {
	cluster, gateway := r.conf.Root.Get("cluster"), r.conf.Root.Get("gateway")
	first := members[0]
	for i, route := range cluster.Get("routes").Items() {
		first.RouteURLs = append(first.RouteURLs, cmp.Or(census.Address(route.Text()), strconv.Itoa(i)))
	}
	for _, remote := range gateway.Get("gateways").Items() {
		if name := remote.Get("name").Text(); name != "" && name != gateway.Get("name").Text() {
			first.Remotes = append(first.Remotes, name)
		}
	}
	alone := len(members) == 1
	hidesMembers := alone && (cluster.Get("no_advertise").True() || len(r.unreachable) > 0) || len(r.unreachable) > len(members)
	hidesRegions := gateway != nil && len(first.Remotes) == 0 && clusters == 1
	if hidesMembers || hidesRegions {
		first.Routes = nil
	}
}

// rememberServers stores what the next run must know of the servers.
func (r *rollout) rememberServers() error {
	roll := r.roll()
	next := roll.Memory
	if len(roll.Brokers) > 0 {
		next = roll.Remembered()
	}
	given := slice.Filter(slice.Map(r.urls(), census.Address), func(at string) bool { return roll.Running[at] })
	if len(r.servers) > 1 || len(roll.Call().Gaps) > 0 {
		next.Addresses = sorted.Set(next.Addresses, given)
	}
	if r.PlanOnly || !r.firstReach && next.Equal(r.rec.Servers) {
		return nil
	}
	r.rec.Servers = next
	return r.writeRecord()
}
