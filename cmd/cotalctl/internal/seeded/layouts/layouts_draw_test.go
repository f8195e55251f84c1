//go:build integration

package layouts

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
)

var clusterNames = []string{"east", "west", "north"}

// A layout is servers, and the URLs in their configurations. Servers are counted from 0.
type layout []node

type node struct {
	cluster  int
	routes   []link
	gateways [][]link // for each cluster; empty if the server does not name it
	wildcard bool     // it listens on all interfaces
	single   bool     // it writes "url" for a list of one
}

// A link is a URL of a server.
type link struct {
	to     int
	byName bool // it has localhost in place of 127.0.0.1
}

// habits are how the author of one cluster's files writes them.
type habits struct {
	routes, gateways int
	own, wildcard    bool
}

// The ways to list routes, and the servers of another cluster.
const (
	all = iota
	some
	one
	others // all routes but the own
)

func drawClusters(r *rand.Rand) (clusters [][]int, servers int) {
	for range 1 + r.IntN(len(clusterNames)) {
		var members []int
		for range 1 + r.IntN(5) {
			members = append(members, servers)
			servers++
		}
		clusters = append(clusters, members)
	}
	return clusters, servers
}

// draw returns a layout in which all servers find each other.
func draw(r *rand.Rand) (l layout) {
	clusters, _ := drawClusters(r)
	careful := r.IntN(3) == 0 // by chance alone, few layouts with gateways would be safe
	for c, members := range clusters {
		h := habits{routes: r.IntN(4), gateways: r.IntN(3), own: r.IntN(2) == 0, wildcard: r.IntN(3) == 0}
		if careful {
			h.routes = []int{all, others}[r.IntN(2)]
			h.gateways = all
		}
		for _, self := range members {
			l = append(l, h.node(r, clusters, c, self))
		}
	}
	return l
}

func (h habits) node(r *rand.Rand, clusters [][]int, cluster, self int) node {
	routes := pick(r, h.routes, clusters[cluster])
	if h.routes == others && len(routes) > 1 {
		routes = slices.DeleteFunc(routes, func(i int) bool { return i == self })
	}
	n := node{cluster: cluster, routes: spell(r, routes), wildcard: h.wildcard, single: r.IntN(2) == 0}
	if len(clusters) == 1 {
		return n
	}
	n.gateways = make([][]link, len(clusters))
	for c, members := range clusters {
		if c != cluster || h.own {
			n.gateways[c] = spell(r, pick(r, h.gateways, members))
		}
	}
	return n
}

// pick always takes the first server, which is the seed of its cluster.
func pick(r *rand.Rand, way int, servers []int) []int {
	return slices.DeleteFunc(slices.Clone(servers), func(i int) bool {
		return i != servers[0] && (way == one || way == some && r.IntN(2) == 0)
	})
}

// spell sometimes repeats a URL, in the same spelling or the other one.
func spell(r *rand.Rand, servers []int) (links []link) {
	for _, to := range servers {
		links = append(links, link{to, r.IntN(4) == 0})
	}
	if r.IntN(6) == 0 {
		links = append(links, link{servers[r.IntN(len(servers))], r.IntN(4) == 0})
	}
	return links
}

// A listener has the port of a server, and that which the others dial. They differ behind a relay.
type listener struct{ port, dialled int }

// A site is the addresses and the folder of a server.
type site struct {
	route, gateway listener
	store          string
}

// unstarted returns sites for files that are only read.
func unstarted(servers int) (sites []site) {
	for i := range servers {
		sites = append(sites, site{route: listener{6200 + i, 6200 + i}, gateway: listener{7200 + i, 7200 + i}, store: "store"})
	}
	return sites
}

func serverName(i int) string { return fmt.Sprint("n", i) }

// files returns the configuration of each server.
func (l layout) files(sites []site) (texts []string) {
	for i, n := range l {
		var b strings.Builder
		fmt.Fprintf(&b, "server_name: %s\nlisten: \"127.0.0.1:-1\"\njetstream: {store_dir: %q}\n", serverName(i), sites[i].store)
		b.WriteString("accounts: {SYS: {}, APP: {jetstream: enabled, users: [{user: app}]}}\nsystem_account: SYS\nno_auth_user: app\n")
		routes := urls(n.routes, func(to int) listener { return sites[to].route })
		fmt.Fprintf(&b, "cluster {\n  name: %s\n%s  routes: [%s]\n}\n", clusterNames[n.cluster], n.listen(sites[i].route), routes)
		if n.gateways != nil {
			fmt.Fprintf(&b, "gateway {\n  name: %s\n%s  gateways: [\n%s  ]\n}\n", clusterNames[n.cluster], n.listen(sites[i].gateway), n.remotes(sites))
		}
		texts = append(texts, b.String())
	}
	return texts
}

func (n node) listen(at listener) string {
	switch {
	case at.dialled != at.port: // a server that is started stays on loopback
		return fmt.Sprintf("  listen: \"127.0.0.1:%d\"\n  advertise: \"127.0.0.1:%d\"\n", at.port, at.dialled)
	case n.wildcard && n.single:
		return fmt.Sprintf("  port: %d\n", at.port)
	case n.wildcard:
		return fmt.Sprintf("  listen: \"0.0.0.0:%d\"\n", at.port)
	}
	return fmt.Sprintf("  listen: \"127.0.0.1:%d\"\n", at.port)
}

func (n node) remotes(sites []site) (text string) {
	for c, links := range n.gateways {
		list := urls(links, func(to int) listener { return sites[to].gateway })
		if len(links) == 1 && n.single {
			text += fmt.Sprintf("    {name: %s, url: %s}\n", clusterNames[c], list)
		} else if len(links) > 0 {
			text += fmt.Sprintf("    {name: %s, urls: [%s]}\n", clusterNames[c], list)
		}
	}
	return text
}

func urls(links []link, of func(server int) listener) string {
	var list []string
	for _, l := range links {
		host := "127.0.0.1"
		if l.byName {
			host = "localhost"
		}
		list = append(list, strconv.Quote(fmt.Sprintf("nats://%s:%d", host, of(l.to).dialled)))
	}
	return strings.Join(list, ", ")
}
