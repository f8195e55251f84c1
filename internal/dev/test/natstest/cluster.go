package natstest

import (
	"fmt"
	"net/url"
	"strconv"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
	"github.com/nats-io/nats.go"
)

// Cluster is the name and size of one cluster in a supercluster. Its servers are named after it: east1, east2.
type Cluster struct {
	Name string
	Size int
}

// StartCluster runs n servers, n1 and so on, that form the cluster "test" with one operator, and returns when they all know each
// other and have a JetStream leader.
func StartCluster(t testing.TB, n int, edit ...func(*server.Options)) []*Server {
	t.Helper()
	o := newOperator(t)
	app := o.account(t, "APP")
	ports := FreePorts(t, n)
	out := make([]*Server, n)
	for i := range n {
		out[i] = o.start(t, app, append([]func(*server.Options){func(opts *server.Options) {
			opts.ServerName = fmt.Sprintf("n%d", i+1)
			clustered(opts, "test", ports, i)
		}}, edit...)...)
	}
	AwaitRoutes(t, out)
	AwaitLeader(t, inner(out))
	return out
}

// StartSupercluster runs several clusters with one operator, joined by gateways. It returns the servers by cluster once all gateways are up
// and one JetStream spans them. edit runs for each server after its names and ports are set.
func StartSupercluster(t testing.TB, clusters []Cluster, edit ...func(*server.Options)) [][]*Server {
	t.Helper()
	o := newOperator(t)
	app := o.account(t, "APP")
	routes, gateways := make([][]int, len(clusters)), make([][]int, len(clusters))
	for i, c := range clusters {
		ports := FreePorts(t, 2*c.Size)
		routes[i], gateways[i] = ports[:c.Size], ports[c.Size:]
	}
	out := make([][]*Server, len(clusters))
	var all []*Server
	for i, c := range clusters {
		for k := range c.Size {
			s := o.start(t, app, append([]func(*server.Options){func(opts *server.Options) {
				opts.ServerName = c.Name + strconv.Itoa(k+1)
				clustered(opts, c.Name, routes[i], k)
				opts.Gateway = server.GatewayOpts{Name: c.Name, Host: "127.0.0.1", Port: gateways[i][k]}
				for j, remote := range clusters {
					opts.Gateway.Gateways = append(opts.Gateway.Gateways, &server.RemoteGatewayOpts{Name: remote.Name, URLs: urls("nats", gateways[j])})
				}
			}}, edit...)...)
			out[i] = append(out[i], s)
			all = append(all, s)
		}
	}
	for _, servers := range out {
		AwaitRoutes(t, servers)
	}
	awaitGateways(t, clusters, out)
	AwaitLeader(t, inner(all))
	return out
}

// Loaded returns the servers once each has loaded the account APP. A server loads it on first use, and meanwhile answers that the account
// has no JetStream. Use it before a JetStream request that is not retried.
func Loaded(t testing.TB, servers []*Server) []*Server {
	t.Helper()
	Await(t, func() string {
		for _, s := range servers {
			if a, err := s.LookupAccount(s.Account.PublicKey()); err != nil || !a.JetStreamEnabled() {
				return fmt.Sprintf("JetStream for the account on %s: %v", s.Name(), err)
			}
		}
		return ""
	})
	return servers
}

// clustered makes a server the i-th member of a cluster.
func clustered(opts *server.Options, name string, ports []int, i int) {
	opts.Cluster = server.ClusterOpts{Name: name, Host: "127.0.0.1", Port: ports[i]}
	opts.Routes = urls("nats-route", ports)
}

func urls(scheme string, ports []int) []*url.URL {
	out := make([]*url.URL, len(ports))
	for i, p := range ports {
		out[i] = &url.URL{Scheme: scheme, Host: fmt.Sprintf("127.0.0.1:%d", p)}
	}
	return out
}

func inner(servers []*Server) []*server.Server {
	out := make([]*server.Server, len(servers))
	for i, s := range servers {
		out[i] = s.Server
	}
	return out
}

// WantCurrent fails the test unless a stream or consumer has two replicas beside its leader, both current.
func WantCurrent(t testing.TB, what string, c *nats.ClusterInfo) {
	t.Helper()
	current := 0
	if c != nil {
		for _, r := range c.Replicas {
			if r.Current {
				current++
			}
		}
	}
	if current != 2 {
		t.Errorf("%s: %d replicas beside its leader are current, want 2: %+v", what, current, c)
	}
}
