package evict

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// metaGroup is JetStream's group of servers as one member sees it. Older releases list the replicas on the leader only.
type metaGroup struct {
	Leader   string
	Size     int `json:"cluster_size"`
	Replicas []struct{ Name string }
}

// Check fails unless all servers are known and answer, as an eviction needs.
func (e *Evictor) Check(ctx context.Context) error {
	_, err := e.roster(ctx)
	return err
}

// roster returns the servers that must answer a scan. With an error it returns the servers that did answer.
func (e *Evictor) roster(ctx context.Context) ([]server, error) {
	if given := e.config.Servers; given != nil {
		return slice.Map(sorted.Keys(given), func(id string) server { return server{ID: id, Name: given[id]} }), nil
	}
	id, name := e.config.Observer.ConnectedServerId(), e.config.Observer.ConnectedServerName()
	if id == "" {
		return nil, fmt.Errorf("%w: the observer is not connected", ErrIncomplete)
	}
	got, err := e.gather(ctx, "$SYS.REQ.SERVER.PING.JSZ", nil, func(got replies) []string {
		if got[id] == nil {
			return []string{name}
		}
		return slices.DeleteFunc(got.members(got[id]), got.has)
	})
	own := got[id]
	if own == nil {
		return nil, err
	}
	servers, members := got.cluster(own), got.members(own)
	linkErr := e.checkLinks(ctx, servers, members)
	if own.Data.Meta != nil && own.Data.Meta.Leader == "" {
		return servers, cmp.Or(err, fmt.Errorf("%w: JetStream has no leader, so its servers are not known", ErrIncomplete))
	}
	return servers, cmp.Or(err, linkErr, got.checkGroup(own, servers, members))
}

func (got replies) has(name string) bool {
	for _, r := range got {
		if r.Server.Name == name {
			return true
		}
	}
	return false
}

// cluster returns the servers that answered from the cluster of own, or from another one in its meta group. It filters out leaf nodes, which
// answer too if they share the system account.
func (got replies) cluster(own *reply) []server {
	var servers []server
	for _, r := range got {
		sameDomain := own.Data.Meta != nil && r.Server.Domain == own.Server.Domain
		sameLeader := sameDomain && r.Data.Meta != nil && r.Data.Meta.Leader == own.Data.Meta.Leader
		if r == own || sameLeader || sameDomain && r.Server.Cluster == own.Server.Cluster {
			servers = append(servers, r.Server)
		}
	}
	slices.SortFunc(servers, func(a, b server) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
	return servers
}

// members returns the names of the servers in the meta group. It uses the leader's list, or the list in own until the leader has answered.
func (got replies) members(own *reply) []string {
	names, meta := []string{own.Server.Name}, own.Data.Meta
	if meta == nil {
		return names
	}
	if leader := meta.Leader; leader != "" {
		names = append(names, leader)
		for _, s := range got.cluster(own) {
			if s.Name == leader {
				meta = cmp.Or(got[s.ID].Data.Meta, meta)
			}
		}
	}
	for _, peer := range meta.Replicas {
		names = append(names, peer.Name)
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// checkGroup fails unless the servers that answered are exactly the members of the meta group, and all report the same group.
func (got replies) checkGroup(own *reply, servers []server, members []string) error {
	var names []string
	for _, s := range servers {
		names = append(names, s.Name)
		switch data := got[s.ID].Data; {
		case data.ServerID != s.ID:
			return fmt.Errorf("%w: JSZ of server %s has another server's ID", ErrIncomplete, s.Name)
		case data.Disabled:
			return fmt.Errorf("%w: server %s runs without JetStream", ErrTopology, s.Name)
		case data.Meta == nil && s.Cluster == "" && len(servers) == 1:
		case data.Meta == nil || data.Meta.Leader != own.Data.Meta.Leader:
			return fmt.Errorf("%w: server %s does not follow JetStream's leader", ErrIncomplete, s.Name)
		case data.Meta.Leader == s.Name && data.Meta.Size > len(members):
			return fmt.Errorf("%w: JetStream counts %d servers and knows only %q", ErrIncomplete, data.Meta.Size, members)
		}
	}
	if !slices.Equal(names, members) {
		return fmt.Errorf("%w: the servers %q answered, but JetStream's group is %q", ErrIncomplete, names, members)
	}
	return nil
}

// checkLinks rejects routes and gateways that lead out of the meta group: a scan would not notice if a server behind them stayed silent.
func (e *Evictor) checkLinks(ctx context.Context, servers []server, members []string) error {
	got, err := e.gather(ctx, "$SYS.REQ.SERVER.PING.STATSZ", nil, allOf(servers))
	if err != nil {
		return err
	}
	for _, s := range servers {
		stats := got[s.ID].Statsz
		if stats == nil {
			return fmt.Errorf("%w: STATSZ of server %s is empty", ErrIncomplete, s.Name)
		}
		for _, gateway := range stats.Gateways {
			if !slices.ContainsFunc(servers, func(other server) bool { return other.Cluster == gateway.Name }) {
				return fmt.Errorf("%w: server %s has a gateway to %s, which is not in its JetStream group", ErrTopology, s.Name, gateway.Name)
			}
		}
		for _, route := range stats.Routes {
			if !slices.Contains(members, route.Name) {
				return fmt.Errorf("%w: servers %s and %s have a route and are not in one JetStream group", ErrTopology, s.Name, route.Name)
			}
		}
	}
	return nil
}
