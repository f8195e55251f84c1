package embedded

import (
	"context"
	"fmt"
	"net"
	"net/url"
	"path/filepath"
	"slices"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/cotalctl/cotalctl/internal/base/files"
	"github.com/cotalctl/cotalctl/internal/base/retry"
	"github.com/cotalctl/cotalctl/internal/core/keydir"
)

// Cluster is a set of servers on loopback that trust one space directory's operator. It is for demonstrations: they all stop with the process.
type Cluster struct {
	nodes  []*server.Server
	silent net.Listener // the first server's route, which never answers
}

// StartCluster runs n servers with their stores below a folder, and returns once JetStream has a leader that knows them all.
func StartCluster(ctx context.Context, dir *keydir.Dir, stores string, n int) (*Cluster, error) {
	// Clustered JetStream needs at least one route. The first server has no peer yet, so it gets a listener that never answers.
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	c := &Cluster{silent: silent}
	for i := range n {
		name := fmt.Sprintf("n%d", i+1)
		if err := c.add(ctx, dir, keydir.ServerOptions{Port: -1, ServerName: name, Store: filepath.Join(stores, name)}); err != nil {
			c.Shutdown()
			return nil, fmt.Errorf("server %s: %w", name, err)
		}
	}
	defer retry.Mention(ctx, "the cluster to elect a leader")()
	for !slices.ContainsFunc(c.nodes, c.leadsAll) {
		if err := retry.Sleep(ctx, readyPoll); err != nil {
			c.Shutdown()
			return nil, fmt.Errorf("the cluster has no leader: %w", err)
		}
	}
	return c, nil
}

// add starts a server with routes to the servers that already run.
func (c *Cluster) add(ctx context.Context, dir *keydir.Dir, o keydir.ServerOptions) error {
	text, err := dir.ServerConfig(o)
	if err != nil {
		return err
	}
	if err := files.MkdirAll(o.Store); err != nil {
		return err
	}
	opts := &server.Options{}
	if err := opts.ProcessConfigString(string(text)); err != nil {
		return err
	}
	opts.NoSigs, opts.PidFile, opts.PortsFileDir, opts.Routes = true, "", "", c.routes()
	opts.Cluster = server.ClusterOpts{Name: "embedded", Host: keydir.DefaultHost, Port: -1}
	node, err := server.NewServer(opts)
	if err != nil {
		opts.AccountResolver.Close()
		return err
	}
	c.nodes = append(c.nodes, node)
	log := &serverLog{failed: make(chan error, 1)}
	node.SetLogger(log, false, false) // no debug lines, no traces
	return (&Server{srv: node}).ready(ctx, log.failed)
}

func (c *Cluster) routes() (routes []*url.URL) {
	for _, node := range c.nodes {
		routes = append(routes, &url.URL{Scheme: "nats-route", Host: node.ClusterAddr().String()})
	}
	if routes == nil {
		return []*url.URL{{Scheme: "nats-route", Host: c.silent.Addr().String()}}
	}
	return routes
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
	for _, node := range c.nodes {
		node.Shutdown()
		node.WaitForShutdown()
		node.AccountResolver().Close()
	}
	c.nodes = nil
	c.silent.Close()
}
