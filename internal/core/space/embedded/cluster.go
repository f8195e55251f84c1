package embedded

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Cluster is a set of servers on loopback that trust one space directory's operator. It is for demonstrations: they all stop with the process.
type Cluster struct {
	nodes  []*server.Server
	places []place
	dir    *keydir.Dir
	silent net.Listener // the first server's route, which never answers
}

// place has the name, store and ports that a server keeps across restarts.
type place struct {
	options   keydir.ServerOptions
	routePort int
}

// StartCluster runs n servers with their stores below a folder, and returns once JetStream has a leader that knows them all.
func StartCluster(ctx context.Context, dir *keydir.Dir, stores string, n int) (*Cluster, error) {
	// Clustered JetStream needs at least one route. The first server has no peer yet, so it gets a listener that never answers.
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	c := &Cluster{dir: dir, silent: silent}
	for i := range n {
		name := fmt.Sprintf("n%d", i+1)
		c.nodes = append(c.nodes, nil)
		c.places = append(c.places, place{keydir.ServerOptions{Port: -1, ServerName: name, Store: filepath.Join(stores, name)}, -1})
		if err := c.Start(ctx, i); err != nil {
			c.Shutdown()
			return nil, fmt.Errorf("server %s: %w", name, err)
		}
	}
	for !slices.ContainsFunc(c.nodes, c.leadsAll) {
		if err := retry.Sleep(ctx, readyPoll); err != nil {
			c.Shutdown()
			return nil, fmt.Errorf("the cluster has no leader: %w", err)
		}
	}
	return c, nil
}

// Start runs server i again after Stop, on its store and ports.
func (c *Cluster) Start(ctx context.Context, i int) error {
	at := &c.places[i]
	text, err := c.dir.ServerConfig(at.options)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(at.options.Store, 0o700); err != nil {
		return err
	}
	opts := &server.Options{}
	if err := opts.ProcessConfigString(string(text)); err != nil {
		return err
	}
	opts.NoSigs, opts.PidFile, opts.PortsFileDir, opts.Routes = true, "", "", c.routes(i)
	opts.Cluster = server.ClusterOpts{Name: "embedded", Host: keydir.DefaultHost, Port: at.routePort}
	node, err := server.NewServer(opts)
	if err != nil {
		opts.AccountResolver.Close()
		return err
	}
	c.nodes[i] = node
	log := &serverLog{failed: make(chan error, 1)}
	node.SetLogger(log, false, false)
	if err := (&Server{srv: node}).ready(ctx, log.failed); err != nil {
		return err
	}
	at.options.Port, at.routePort = node.Addr().(*net.TCPAddr).Port, node.ClusterAddr().Port
	return nil
}

func (c *Cluster) routes(i int) (routes []*url.URL) {
	for other, at := range c.places {
		if other != i {
			routes = append(routes, &url.URL{Scheme: "nats-route", Host: net.JoinHostPort(keydir.DefaultHost, strconv.Itoa(at.routePort))})
		}
	}
	if routes == nil {
		return []*url.URL{{Scheme: "nats-route", Host: c.silent.Addr().String()}}
	}
	return routes
}

// Stop stops server i, if it runs, and waits for it.
func (c *Cluster) Stop(i int) {
	if node := c.nodes[i]; node != nil {
		node.Shutdown()
		node.WaitForShutdown()
		node.AccountResolver().Close()
		c.nodes[i] = nil
	}
}

func (c *Cluster) leadsAll(node *server.Server) bool {
	return node.JetStreamIsLeader() && len(node.JetStreamClusterPeers()) == len(c.nodes) &&
		!slices.ContainsFunc(c.nodes, func(s *server.Server) bool { return !s.JetStreamIsCurrent() })
}

// URLs are where clients connect, one for each server.
func (c *Cluster) URLs() (urls []string) {
	for _, node := range c.nodes {
		urls = append(urls, node.ClientURL())
	}
	return urls
}

// Tagged counts, for each server, the connections whose user has a tag.
func (c *Cluster) Tagged(tag string) ([]int, error) {
	counts := make([]int, len(c.nodes))
	for i, node := range c.nodes {
		list, err := node.Connz(&server.ConnzOptions{Username: true})
		if err != nil {
			return nil, err
		}
		for _, conn := range list.Conns {
			if conn.Tags.Contains(tag) {
				counts[i]++
			}
		}
	}
	return counts, nil
}

// Interested reports whether every server knows of a subscriber to a subject in an account.
func (c *Cluster) Interested(account, subject string) bool {
	return !slices.ContainsFunc(c.nodes, func(node *server.Server) bool {
		found, err := node.LookupAccount(account)
		return err != nil || !found.SubscriptionInterest(subject)
	})
}

// Shutdown stops the servers and waits for them.
func (c *Cluster) Shutdown() {
	for i := range c.nodes {
		c.Stop(i)
	}
	c.silent.Close()
}
