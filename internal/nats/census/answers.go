package census

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/nats-io/jwt/v2"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
)

// gatewayConn is one gateway connection. Its name is the id of the remote server.
type gatewayConn struct{ Connection struct{ Name string } }

// ReadLinks adds the data of the server's answer to ROUTEZ, GATEWAYZ or LEAFZ. Each list is sorted.
func (s *Server) ReadLinks(kind string, data []byte) error {
	var d struct {
		ID     string `json:"server_id"`
		Routes []struct {
			ID   string `json:"remote_id"`
			Name string `json:"remote_name"`
		}
		Outbound map[string]gatewayConn   `json:"outbound_gateways"`
		Inbound  map[string][]gatewayConn `json:"inbound_gateways"`
		Leafs    []Leaf
	}
	if json.Unmarshal(data, &d) != nil {
		return fmt.Errorf("%s data is not readable", kind)
	}
	if d.ID != s.ID {
		return fmt.Errorf("%s data has the server id %q, but its envelope has %q", kind, d.ID, s.ID)
	}
	switch kind {
	case routez:
		s.Routes = []Peer{}
		for _, r := range d.Routes {
			if r.ID == "" {
				return errors.New("ROUTEZ data has a route without a server id")
			}
			s.Routes = append(s.Routes, Peer{r.ID, cmp.Or(r.Name, r.ID)})
		}
		slices.SortFunc(s.Routes, func(a, b Peer) int { return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID)) })
		s.Routes = slices.Compact(s.Routes) // routes are pooled
	case gatewayz:
		s.Gateways = map[string][]string{}
		for _, cluster := range sorted.Set(sorted.Keys(d.Inbound), sorted.Keys(d.Outbound)) {
			for _, c := range append(d.Inbound[cluster], d.Outbound[cluster]) {
				if c.Connection.Name != "" {
					s.Gateways[cluster] = sorted.Set(s.Gateways[cluster], []string{c.Connection.Name})
				}
			}
		}
	case leafz:
		s.Leaves = append([]Leaf{}, d.Leafs...)
		slices.SortFunc(s.Leaves, compareLeaves)
	}
	return nil
}

type named struct{ Name string }

func namesIn(list []named) []string {
	return slices.DeleteFunc(slice.Map(list, func(n named) string { return n.Name }), func(name string) bool { return name == "" })
}

// jetStream is the part of VARZ and STATSZ about the meta group.
type jetStream struct {
	Config *struct{ Domain string }
	Meta   *struct {
		Leader   string
		Replicas []named
		Size     int `json:"cluster_size"`
	}
}

func (j jetStream) group(alone bool) *Group {
	switch {
	case j.Config != nil && j.Meta != nil:
		return &Group{j.Config.Domain, j.Meta.Size, namesIn(append(j.Meta.Replicas, named{j.Meta.Leader})), j.Meta.Leader}
	case j.Config != nil && alone:
		return &Group{Domain: j.Config.Domain, Size: 1}
	}
	return nil
}

// readVarz adds an answer that the server has written between two times of the local clock.
func (s *Server) readVarz(data []byte, sent, received time.Time) error {
	var d struct {
		Trust
		Now, Start time.Time
		MaxPayload int `json:"max_payload"`
		Unpinned   int `json:"pinned_account_fails"`
		Leafnodes  int
		Cluster    struct {
			Port int `json:"cluster_port"`
			URLs []string
			Addr string
		}
		Leaf struct {
			Remotes []struct {
				Account string `json:"local_account"`
			}
		}
		Gateway   struct{ Gateways []named }
		JetStream jetStream
	}
	if err := json.Unmarshal(data, &d); err != nil {
		return err
	}
	s.Trust = d.Trust
	s.Operators = slices.DeleteFunc(s.Operators, func(op *jwt.OperatorClaims) bool { return op == nil })
	s.MaxPayload = d.MaxPayload
	s.Unpinned = d.Unpinned
	s.LeafCount = d.Leafnodes
	s.Alone = d.Cluster.Port == 0
	s.Listener = Listener{d.Cluster.Addr, d.Cluster.Port}
	for _, remote := range d.Leaf.Remotes {
		s.Dials = append(s.Dials, remote.Account)
	}
	s.RouteURLs = d.Cluster.URLs
	s.Remotes = sorted.Set(s.Remotes, namesIn(d.Gateway.Gateways))
	s.JetStream = d.JetStream.Config != nil
	s.Group = d.JetStream.group(s.Alone)
	s.Uptime = d.Now.Sub(d.Start)
	s.Ahead = max(0, d.Now.Sub(received)) + min(0, d.Now.Sub(sent))
	return nil
}

// readStatsz does not use active_servers, which counts a restarted server twice for some minutes.
func (s *Server) readStatsz(data []byte) error {
	var d struct {
		Routes, Gateways []named
		JetStream        jetStream
	}
	if err := json.Unmarshal(data, &d); err != nil {
		return err
	}
	s.Routes = []Peer{}
	for _, name := range sorted.Set(namesIn(d.Routes)) {
		s.Routes = append(s.Routes, Peer{Name: name})
	}
	s.Remotes = sorted.Set(s.Remotes, namesIn(d.Gateways))
	s.JetStream = d.JetStream.Config != nil
	s.Group = cmp.Or(s.Group, d.JetStream.group(false))
	return nil
}
