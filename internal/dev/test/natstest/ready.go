package natstest

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"testing"

	"github.com/nats-io/nats-server/v2/server"
)

// AwaitReady returns when a test can rely on the nodes, which must be all the servers that run:
//
//   - [Unready] finds nothing.
//   - Every server has loaded the account of each user, with JetStream. A server loads an account on first use, and meanwhile answers
//     that it has no JetStream.
//   - In each cluster, the first user has written through every server to a stream with a replica on each. That stream is gone again.
//
// The users need all permissions. Give none if the servers have no account with JetStream yet.
func AwaitReady[N Node](t testing.TB, nodes []N, users ...Creds) {
	t.Helper()
	if len(nodes) > 1 {
		t.Attr("cluster", strconv.Itoa(len(nodes))) // so that go test -json tells which tests have a cluster
	}
	Await(t, func() string { return Unready(nodes) })
	if len(users) == 0 {
		return
	}
	clusters := map[string][]Node{}
	for _, n := range nodes {
		if s := Must(n.status())(t); !s.jsz.Disabled {
			loadAccounts(t, n, users)
			clusters[s.varz.Cluster.Name] = append(clusters[s.varz.Cluster.Name], n)
		}
	}
	delete(clusters, "") // a single server replicates nothing
	for name, members := range clusters {
		writeThrough(t, name, members, users[0])
	}
}

// Unready describes what the nodes still lack, or returns "". They need all routes, gateways and leaf connections, a JetStream leader that
// has every peer current and its statistics, and a running leader for each stream and consumer. Only a test with a clock of its own calls
// it in place of [AwaitReady].
func Unready[N Node](nodes []N) string {
	var all []*status
	for _, n := range nodes {
		s, err := n.status()
		if err != nil {
			return err.Error()
		}
		all = append(all, s)
	}
	for _, s := range all {
		what := cmp.Or(s.missingRoutes(all), s.missingGateways(all), s.missingLeafs(all), s.missingMeta(all), s.missingLeaders(all), s.healthz.Error)
		if what != "" {
			return s.varz.Name + ": " + what
		}
	}
	return ""
}

// missingRoutes wants a full pool of routes to each peer, and one more for the system account. They connect one by one.
func (s *status) missingRoutes(all []*status) string {
	pooled, system := map[string]int{}, map[string]bool{}
	for _, r := range s.routez.Routes {
		switch {
		case !slices.ContainsFunc(all, func(peer *status) bool { return peer.varz.ID == r.RemoteID }):
			return "the end of the routes to " + r.RemoteName
		case r.Account == "":
			pooled[r.RemoteID]++
		case r.Account == s.varz.SystemAccount:
			system[r.RemoteID] = true
		}
	}
	own := s.varz.Cluster
	for _, peer := range all {
		if peer == s || own.Port == 0 || peer.varz.Cluster.Name != own.Name {
			continue
		}
		if got, want := pooled[peer.varz.ID], max(own.PoolSize, 1); got != want {
			return fmt.Sprintf("routes to %s: got %d, want %d", peer.varz.Name, got, want)
		}
		if own.PoolSize > 0 && s.varz.SystemAccount != "" && s.varz.SystemAccount == peer.varz.SystemAccount && !system[peer.varz.ID] {
			return "the system account's route to " + peer.varz.Name
		}
	}
	return ""
}

// missingGateways wants a connection to each other cluster that both ends see. It may go to any server there.
func (s *status) missingGateways(all []*status) string {
	own := s.gatewayz.Name
	for _, other := range all {
		remote := other.gatewayz.Name
		if own == "" || remote == "" || remote == own {
			continue
		}
		accepted := slices.ContainsFunc(all, func(end *status) bool {
			return end.gatewayz.Name == remote && slices.ContainsFunc(end.gatewayz.InboundGateways[own], func(in *server.RemoteGatewayz) bool {
				return in.Connection != nil && in.Connection.Name == s.varz.ID
			})
		})
		if !accepted || s.gatewayz.OutboundGateways[remote] == nil {
			return "the gateway to " + remote
		}
	}
	return ""
}

// missingLeafs wants a connection to each configured hub that both ends see.
func (s *status) missingLeafs(all []*status) string {
	if got, want := len(s.leafz.Leafs), len(s.varz.LeafNode.Remotes); got < want {
		return fmt.Sprintf("leaf connections: got %d, want %d", got, want)
	}
	for _, l := range s.leafz.Leafs {
		end := named(all, l.Name)
		if end != nil && !slices.ContainsFunc(end.leafz.Leafs, func(back *server.LeafInfo) bool { return back.Name == s.varz.Name }) {
			return "its leaf connection at " + l.Name
		}
	}
	return ""
}

// missingMeta wants a JetStream leader that would place a stream on this server.
func (s *status) missingMeta(all []*status) string {
	if s.jsz.Meta == nil {
		return ""
	}
	leader := named(all, s.jsz.Meta.Leader)
	if leader == nil || leader.jsz.Meta == nil || leader.jsz.Meta.Leader != leader.varz.Name {
		return "a JetStream leader"
	}
	current := func(p *server.PeerInfo) bool { return p.Name == s.varz.Name && p.Current && !p.Offline }
	if leader != s && !slices.ContainsFunc(leader.jsz.Meta.Replicas, current) {
		return "to be current at the JetStream leader"
	}
	if leader.withStatistics != nil && !slices.Contains(leader.withStatistics, s.varz.Name) {
		return "its statistics at the JetStream leader"
	}
	return ""
}

// missingLeaders finds what healthz does not: for some seconds, a replica still follows a leader that was killed.
func (s *status) missingLeaders(all []*status) string {
	leaderless := func(c *server.ClusterInfo) bool { return s.jsz.Meta != nil && c != nil && named(all, c.Leader) == nil }
	for _, account := range s.jsz.AccountDetails {
		for _, stream := range account.Streams {
			if leaderless(stream.Cluster) {
				return "a leader of the stream " + stream.Name
			}
			for _, consumer := range stream.Consumer {
				if leaderless(consumer.Cluster) {
					return "a leader of the consumer " + stream.Name + "/" + consumer.Name
				}
			}
		}
	}
	return ""
}

func named(all []*status, name string) *status {
	for _, s := range all {
		if s.varz.Name == name {
			return s
		}
	}
	return nil
}
