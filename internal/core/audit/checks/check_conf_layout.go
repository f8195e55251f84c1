package checks

import (
	"cmp"
	"fmt"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/core/audit/inventory"
	"github.com/cotalctl/cotalctl/internal/nats/layout"
	"github.com/cotalctl/cotalctl/internal/nats/natsconf"
)

var layoutChecks = []*Check{{
	Code: "A077", Severity: Warning, Title: "the routes and gateways let JetStream elect two leaders", Cite: page("cluster#a-second-region"),
	Shown: true, Estate: twoLeaders,
	Why: "A server with an empty store counts the URLs of its routes and of its gateways to other clusters, and leads with the votes of a " +
		"majority of that number. If it lists too few, two sets of servers can each elect a leader at their first start. They keep their own " +
		"counts when they meet, and after the next cut one deletes the streams of the other. It is an error if two clusters can each do so " +
		"even without one of their servers, because an ordinary start is then enough.",
	Fix: "list every server of the cluster in routes, this one too, and every server of each other cluster in gateways; " +
		"cotalctl doctor shows whether servers that already run agree",
	Limits: "Host names are not resolved. Files belong to one cluster if they have its name, one operator, and an address in common. A cluster " +
		"whose files are not given is taken to be at least as large as the one that lists it. A server that no file lists is not counted. " +
		"Older servers, such as 2.14.0, count a gateway's host name once for each address that it resolves to at their first start.",
}}

// A member is a server with routes or gateways.
type member struct {
	*inventory.Server
	cluster   string
	routes    []string            // the addresses that it dials, each as HOST PORT
	gateways  map[string][]string // the same for each other cluster
	route     string              // its own addresses; the host is "" if it listens on all interfaces
	gateway   string
	votes     int
	jetStream bool
}

// memberOf returns nil for a server that is alone, or whose URLs are not known.
func memberOf(s *inventory.Server) *member {
	cluster := s.Conf.Root.Get("cluster")
	gateway := s.Conf.Root.Get("gateway")
	if cluster.Get("routes") == nil || s.Seen {
		return nil
	}
	m := &member{Server: s, cluster: cmp.Or(cluster.Get("name"), gateway.Get("name")).Text(), gateways: map[string][]string{},
		route: ownAddress(cluster), gateway: ownAddress(gateway), jetStream: s.Conf.Root.Get("jetstream").Enabled()}
	lists := []*natsconf.Node{cluster.Get("routes"), gateway.Get("gateways")}
	m.routes = dialled(cluster.Get("routes"))
	remote := 0
	for _, other := range gateway.Get("gateways").Items() {
		name := other.Get("name").Text()
		if name != m.cluster {
			lists = append(lists, other.Get("url"))
			m.gateways[name] = dialled(other.Get("url"))
			remote += len(m.gateways[name])
		}
	}
	if slices.ContainsFunc(lists, (*natsconf.Node).Unknown) {
		return nil
	}
	m.votes = layout.Votes(len(m.routes), remote)
	return m
}

// dialled returns an address for each URL that the server counts. It drops only a URL whose text is repeated.
func dialled(urls *natsconf.Node) []string {
	texts := sorted.Set(slice.Map(urls.Items(), (*natsconf.Node).Text))
	return slice.Map(texts, func(text string) string {
		u, err := url.Parse(strings.TrimSpace(text))
		if err != nil || u.Host == "" {
			return text
		}
		return joinAddress(u.Hostname(), u.Port())
	})
}

func ownAddress(listener *natsconf.Node) string {
	host := listener.Get("host").Text()
	port := fmt.Sprint(cmp.Or(listener.Get("port"), listener.Get("listen"), &natsconf.Node{}).Value)
	for _, key := range []string{"listen", "advertise", "cluster_advertise"} {
		if at := (url.URL{Host: listener.Get(key).Text()}); at.Port() != "" {
			host = at.Hostname()
			port = at.Port()
		}
	}
	if ip, _ := netip.ParseAddr(host); ip.IsUnspecified() {
		host = ""
	}
	return joinAddress(host, port)
}

func joinAddress(host, port string) string {
	if strings.EqualFold(host, "localhost") {
		host = "127.0.0.1"
	}
	return strings.ToLower(host) + " " + port
}

// beside reports whether an address that is dialled is certainly not a server's own. That shows only within one network, because a name or
// a translated address may stand for any host.
func beside(own, dialled string) bool {
	host, _, _ := strings.Cut(own, " ")
	otherHost, _, _ := strings.Cut(dialled, " ")
	ip, _ := netip.ParseAddr(host)
	other, _ := netip.ParseAddr(otherHost)
	network, _ := ip.Prefix(ip.BitLen() / 2)
	return own != dialled && network.Contains(other)
}

// isAt reports whether a route leads to the server. One that listens on all interfaces is also at loopback.
func (m *member) isAt(address string) bool {
	return address == m.route || address == "127.0.0.1"+m.route
}

// joined reports whether the first server dials the second, or both dial the same one.
func joined(a, b *member) bool {
	if a.SystemKey != b.SystemKey || a.Domain != b.Domain {
		return false
	}
	if a.cluster == b.cluster {
		return slices.ContainsFunc(a.routes, func(address string) bool { return b.isAt(address) || slices.Contains(b.routes, address) })
	}
	// A port may be mapped on the way, so it is enough that they name each other.
	return slices.Contains(a.gateways[b.cluster], b.gateway) || a.gateways[b.cluster] != nil && b.gateways[a.cluster] != nil
}

// connected splits servers into the sets in which each is linked to another.
func connected(members []*member, linked func(a, b *member) bool) (sets [][]*member) {
	for _, m := range members {
		set := []*member{m}
		sets = slices.DeleteFunc(sets, func(other []*member) bool {
			touches := slices.ContainsFunc(other, func(o *member) bool { return linked(m, o) || linked(o, m) })
			if touches {
				set = append(other, set...)
			}
			return touches
		})
		sets = append(sets, set)
	}
	return sets
}

// clusterSize returns how many servers the files of one cluster show. listed is the longest list that another cluster has of them.
func clusterSize(members []*member, listed int) int {
	var addresses, names []string
	for _, m := range members {
		addresses = append(addresses, m.routes...)
		name := m.Conf.Root.Get("server_name")
		if name != nil && !name.Unknown() {
			names = append(names, name.Text())
		}
	}
	dialled := sorted.Set(addresses)
	for _, m := range members {
		if !slices.ContainsFunc(dialled, func(address string) bool { return !beside(m.route, address) }) {
			addresses = append(addresses, m.route)
		}
	}
	return max(len(sorted.Set(addresses)), len(sorted.Set(names)), listed)
}

// A region is the JetStream servers of one cluster.
type region struct {
	name  string
	votes []int // for each server, in ascending order
	given bool  // the audit has the file of one of its servers
}

// regionsOf returns the clusters of servers that are joined. A server without a file is taken to be like the given one that lists the most.
func regionsOf(members []*member) (regions []region) {
	listed := map[string]int{}
	for _, m := range members {
		for name, addresses := range m.gateways {
			listed[name] = max(listed[name], len(sorted.Set(addresses)))
		}
	}
	// Copies of a deployment have the same names for their clusters, so only the largest cluster of each name counts.
	given := map[string]region{}
	for _, cluster := range connected(members, func(a, b *member) bool { return a.cluster == b.cluster && joined(a, b) }) {
		r := region{name: cluster[0].cluster, given: true}
		storing := slice.Filter(cluster, func(m *member) bool { return m.jetStream })
		size := clusterSize(cluster, listed[r.name]) - (len(cluster) - len(storing))
		r.votes = slices.Sorted(slices.Values(slice.Map(storing, func(m *member) int { return m.votes })))
		for len(r.votes) > 0 && len(r.votes) < size {
			r.votes = append(r.votes, slices.Max(r.votes))
		}
		r.votes = r.votes[:max(0, min(size, len(r.votes)))]
		if len(r.votes) >= len(given[r.name].votes) {
			given[r.name] = r
		}
	}
	regions = slice.Filter(sorted.Values(given), func(r region) bool { return len(r.votes) > 0 })
	if len(regions) == 0 {
		return nil
	}
	model := slices.MinFunc(regions, func(a, b region) int { return cmp.Compare(len(a.votes), len(b.votes)) })
	for _, name := range sorted.Keys(listed) {
		if !given[name].given {
			size := max(listed[name], len(model.votes))
			regions = append(regions, region{name: name, votes: slices.Repeat([]int{slices.Max(model.votes)}, size)})
		}
	}
	return regions
}

func twoLeaders(ctx *Context) (hits []Hit) {
	members := slice.Filter(slice.Map(ctx.Estate.Servers, memberOf), func(m *member) bool { return m != nil })
	for _, set := range connected(members, joined) {
		var votes []int
		var alone, assumed []string
		for _, r := range regionsOf(set) {
			votes = append(votes, r.votes...)
			if !r.given {
				assumed = append(assumed, fmt.Sprintf("%s has %d", r.name, len(r.votes)))
			} else if r.votes[0] < len(r.votes) {
				alone = append(alone, r.name)
			}
		}
		if !layout.CanSplit(votes) {
			continue
		}
		storing := slice.Filter(set, func(m *member) bool { return m.jetStream })
		first := slices.MinFunc(storing, func(a, b *member) int { return cmp.Compare(a.votes, b.votes) })
		h := Hit{At: first.Conf.Root.Get("cluster", "routes").At, Subject: first.Name, Was: "two JetStream leaders",
			Says: fmt.Sprintf("lists so few of the %d servers that it leads JetStream with the votes of %d, so two leaders can be elected, "+
				"and streams deleted", len(votes), first.votes)}
		if len(assumed) > 0 {
			h.Says += ", if " + strings.Join(assumed, " and ")
		}
		if len(alone) > 1 {
			h.Severity = Error
			h.Says += ": " + strings.Join(alone, " and ") + " each elect their own"
		}
		hits = append(hits, h)
	}
	return hits
}
