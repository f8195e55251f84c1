package natstest

import (
	"fmt"
	"net/url"
	"strconv"
	"strings"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
)

// Cluster is the name and size of one cluster.
type Cluster struct {
	Name string
	Size int
}

// Place is what a server keeps across restarts: its name, its ports on loopback, and its links to other servers.
type Place struct {
	Name    string
	Port    int // for clients
	Monitor int // for HTTP monitoring, which only a child process needs

	clusters       []clusterPorts
	cluster, index int // its cluster among those, and its position there
}

// clusterPorts is a cluster with the ports of its routes and gateways.
type clusterPorts struct {
	name             string
	routes, gateways []int
	relays           []int     // if set, the servers reach each other's routes only through these ports
	machines         []machine // if set, each server has a network namespace and an address of its own
}

// Places lays out a cluster "test" of n servers, n1 and so on. One server stands alone.
func Places(t testing.TB, n int) []Place {
	t.Helper()
	return layOut(t, []Cluster{{Name: "test", Size: n}})
}

// Regions lays out several clusters that are joined by gateways.
func Regions(t testing.TB, clusters ...Cluster) []Place {
	t.Helper()
	return layOut(t, clusters)
}

// layOut joins several clusters by gateways, and names their servers after them: east1, east2.
func layOut(t testing.TB, clusters []Cluster) (places []Place) {
	t.Helper()
	all := make([]clusterPorts, len(clusters))
	for i, c := range clusters {
		prefix := "n"
		all[i].name = c.Name
		if c.Size > 1 || len(clusters) > 1 { // JetStream with a gateway requires routes, even if only to itself
			all[i].routes = FreePorts(t, c.Size)
		}
		if len(clusters) > 1 {
			prefix = c.Name
			all[i].gateways = FreePorts(t, c.Size)
		}
		for k := range c.Size {
			ports := FreePorts(t, 2)
			places = append(places, Place{Name: prefix + strconv.Itoa(k+1), Port: ports[0], Monitor: ports[1], clusters: all, cluster: i, index: k})
		}
	}
	return places
}

// Address is the host and port for clients.
func (p Place) Address() string { return p.machine().address(p.Port) }

// machine returns the zero value for a server on the test's own loopback.
func (p Place) machine() machine {
	if p.clusters == nil || p.clusters[p.cluster].machines == nil {
		return machine{}
	}
	return p.clusters[p.cluster].machines[p.index]
}

// URL is the client URL.
func (p Place) URL() string { return "nats://" + p.Address() }

// Links returns the lines of a configuration that join the server to the others.
func (p Place) Links() (text string) {
	own := p.clusters[p.cluster]
	if own.relays != nil {
		text += fmt.Sprintf("cluster: { name: %q, listen: %q, advertise: %q, routes: [%s] }\n",
			own.name, loopback(own.routes[p.index]), loopback(own.relays[p.index]), quoted("nats-route", own.relays))
	} else if own.machines != nil {
		var routes []string
		for i, m := range own.machines {
			routes = append(routes, strconv.Quote("nats-route://"+m.address(own.routes[i])))
		}
		text += fmt.Sprintf("cluster: { name: %q, listen: %q, routes: [%s] }\n",
			own.name, p.machine().address(own.routes[p.index]), strings.Join(routes, ", "))
	} else if own.routes != nil {
		text += fmt.Sprintf("cluster: { name: %q, listen: %q, routes: [%s] }\n", own.name, loopback(own.routes[p.index]), quoted("nats-route", own.routes))
	}
	if own.gateways != nil {
		var remotes []string
		for _, c := range p.clusters {
			remotes = append(remotes, fmt.Sprintf("{ name: %q, urls: [%s] }", c.name, quoted("nats", c.gateways)))
		}
		text += fmt.Sprintf("gateway: { name: %q, listen: %q, gateways: [%s] }\n", own.name, loopback(own.gateways[p.index]), strings.Join(remotes, ", "))
	}
	return text
}

// apply puts a server of this process in the place.
func (p Place) apply(opts *server.Options) {
	own := p.clusters[p.cluster]
	opts.ServerName, opts.Port = p.Name, p.Port
	if own.routes != nil {
		opts.Cluster = server.ClusterOpts{Name: own.name, Host: "127.0.0.1", Port: own.routes[p.index]}
		opts.Routes = urls("nats-route", own.routes)
	}
	if own.gateways != nil {
		opts.Gateway = server.GatewayOpts{Name: own.name, Host: "127.0.0.1", Port: own.gateways[p.index]}
		for _, c := range p.clusters {
			opts.Gateway.Gateways = append(opts.Gateway.Gateways, &server.RemoteGatewayOpts{Name: c.name, URLs: urls("nats", c.gateways)})
		}
	}
}

func urls(scheme string, ports []int) []*url.URL {
	out := make([]*url.URL, len(ports))
	for i, p := range ports {
		out[i] = &url.URL{Scheme: scheme, Host: loopback(p)}
	}
	return out
}

func quoted(scheme string, ports []int) string {
	var out []string
	for _, u := range urls(scheme, ports) {
		out = append(out, strconv.Quote(u.String()))
	}
	return strings.Join(out, ", ")
}
