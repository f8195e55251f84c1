package doctor

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/cotalctl/cotalctl/internal/nats/census"
)

// view is a snapshot indexed by server and cluster.
type view struct {
	home      string // cluster of the connection
	connected Server
	members   []*member        // the servers that answered VARZ, sorted by name and id
	malformed []malformedReply // collected over all rounds
	census    *census.Census
	reached   map[string]bool // ids of the servers linked, directly or not, to the connected server
	linked    bool            // some server answered ROUTEZ
	inner     map[string]bool // cache for core
}

// malformedReply is a reply that could not be read.
type malformedReply struct {
	server Server
	*Malformed
}

// member is a server that answered VARZ, with all its answers.
type member struct {
	Server
	roundTrip time.Duration // time until its first answer to VARZ
	varz      *Varz         // nil if the answer is an error, malformed or contradicted
	err       *APIError     // set with an error answer
	routes    *Routez       // routes, gateways and leafs are nil without an answer
	gateways  *Gatewayz
	leafs     *Leafz
	conflict  bool // two differing answers to one request
	malformed string
	unlinked  bool // not linked to the connected server
}

func newView(s *Snapshot) *view {
	v := &view{home: s.Connected.Cluster, connected: s.Connected}
	v.collect(s)
	v.reach()
	v.count(s.Named)
	return v
}

// collect creates a member for every server that answered VARZ, and attaches its other answers.
func (v *view) collect(s *Snapshot) {
	byID := map[string]*member{}
	for _, a := range s.Varz.Answers {
		if a.Server.ID == "" || byID[a.Server.ID] != nil {
			continue
		}
		m := &member{Server: a.Server, roundTrip: a.After, err: a.Error}
		if a.Malformed != nil {
			m.malformed = a.Malformed.Reason
		}
		byID[m.ID] = m
	}
	v.members = slices.SortedFunc(maps.Values(byID), func(a, b *member) int {
		return cmp.Or(cmp.Compare(a.Name, b.Name), cmp.Compare(a.ID, b.ID))
	})
	join(v, s.Varz, byID, func(m *member, d *Varz) { m.varz = d })
	join(v, s.Routez, byID, func(m *member, d *Routez) { m.routes = d })
	join(v, s.Gatewayz, byID, func(m *member, d *Gatewayz) { m.gateways = d })
	join(v, s.Leafz, byID, func(m *member, d *Leafz) { m.leafs = d })
	for i := range s.Accounts {
		a := &s.Accounts[i]
		join(v, a.Streams, byID, func(*member, *Jsz) {})
		join(v, a.Consumers, byID, func(*member, *Consumerz) {})
	}
	for _, m := range byID {
		if m.conflict {
			m.forget()
		}
	}
}

// forget drops a member's answers after a conflict, because any of them may be forged.
func (m *member) forget() { m.varz, m.err, m.routes, m.gateways, m.leafs = nil, nil, nil, nil, nil }

// join calls set with each member's answer in r, and marks members that gave different answers.
func join[T any](v *view, r Round[T], byID map[string]*member, set func(*member, *T)) {
	first := map[string]*Answer[T]{}
	for i := range r.Answers {
		a := &r.Answers[i]
		if a.Malformed != nil {
			v.malformed = append(v.malformed, malformedReply{a.Server, a.Malformed})
		}
		m := byID[a.Server.ID]
		if m == nil {
			continue
		}
		if was := first[m.ID]; was != nil && was.content() != a.content() || a.Server != m.Server {
			m.conflict = true
		}
		first[m.ID] = a
		set(m, a.Data)
	}
}

// reach marks the members that have no chain of links to the connected server. It starts at that server, whose INFO cannot be forged.
func (v *view) reach() {
	v.reached = v.walk(func(m *member) []Peer {
		v.linked = v.linked || m.routes != nil
		return m.links()
	})
	for _, m := range v.members {
		m.unlinked = v.linked && !v.reached[m.ID]
	}
}

// core returns the ids of the servers that routes and gateways link to the connected server. The result is cached, so call it only after
// all conflicts are marked.
func (v *view) core() map[string]bool {
	if v.inner == nil {
		v.inner = v.walk((*member).serverPeers)
	}
	return v.inner
}

// walk returns the ids of the connected server and of all members reachable from it through links.
func (v *view) walk(links func(*member) []Peer) map[string]bool {
	found := map[string]bool{v.connected.ID: true}
	for todo := []string{v.connected.ID}; len(todo) > 0; todo = todo[1:] {
		for _, m := range v.members {
			if m.ID != todo[0] {
				continue
			}
			for _, p := range links(m) {
				for _, other := range v.members {
					if (other.ID == p.ID || p.ID == "" && other.Name == p.Name) && !found[other.ID] {
						found[other.ID], todo = true, append(todo, other.ID)
					}
				}
			}
		}
	}
	return found
}

// links are the servers to which a member's own connections lead.
func (m *member) links() []Peer {
	out := m.serverPeers()
	if m.leafs != nil {
		for _, l := range m.leafs.Leafs {
			out = append(out, Peer{Name: l.Name})
		}
	}
	return out
}

// serverPeers are the servers to which a member's own routes and gateway connections lead.
func (m *member) serverPeers() []Peer {
	var out []Peer
	if m.routes != nil {
		out = append(out, m.routes.Routes...)
	}
	if m.gateways != nil {
		for _, c := range m.gateways.Clusters {
			out = append(out, c.Peers...)
		}
	}
	return out
}

// markAccountConflicts marks the servers that gave conflicting answers about accounts. It is not part of newView, which runs for every answer and must not
// walk all connections.
func (v *view) markAccountConflicts(accounts []AccountView) {
	byID := map[string]*member{}
	for _, m := range v.members {
		byID[m.ID] = m
	}
	for _, a := range accounts {
		join(v, a.Accountz, byID, func(*member, *Accountz) {})
		for _, p := range a.Connz {
			join(v, *p, byID, func(*member, *Connz) {})
		}
	}
	for _, m := range v.members {
		if m.conflict {
			m.forget()
		}
	}
}

// systemKey returns the system account as reported by the connected server, or else by the first server that names one.
func (v *view) systemKey() string {
	key := ""
	for _, m := range v.members {
		if m.varz == nil || m.unlinked {
			continue
		}
		if m.ID == v.connected.ID {
			return m.varz.SystemAccount
		}
		key = cmp.Or(key, m.varz.SystemAccount)
	}
	return key
}

// contradicted reports whether any answer is conflicting, malformed or from an unlinked server.
func (v *view) contradicted() bool {
	for _, m := range v.members {
		if m.conflict || m.unlinked {
			return true
		}
	}
	return len(v.malformed) > 0
}
