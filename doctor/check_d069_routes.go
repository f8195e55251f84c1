package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// judgeRoutes (D069) checks that each cluster is a full mesh. A server passes a message on to no further route, so the clients of two
// servers without a route between them do not hear each other.
func judgeRoutes(j *judging) (rows []Result) {
	const want = "a route to every other server of its cluster"
	for _, m := range j.view.members {
		peers := j.view.routePeers(m)
		if len(peers) == 0 {
			continue
		}
		r := Result{Server: &m.Name, Status: Pass, Got: "to all", Want: want}
		if cut := slice.Filter(peers, func(p Peer) bool { return !m.routedTo(p) }); len(cut) > 0 {
			r.Status = Fail
			r.Got = "no route to " + strings.Join(slice.Map(cut, func(p Peer) string { return p.Name }), ", ")
			r.Hint = "open the route between these servers: each must reach the address that the other advertises for routes (advertise or " +
				"listen in its cluster block), and their logs say what fails"
		} else if lasts := m.silenceLasts(); lasts > longestSilence && !j.expect.NoContract {
			r.Got = fmt.Sprintf("to all, but it keeps a silent client or route for up to %v", lasts)
			r.Hint = "meanwhile a share of the logins and calls is lost: set ping_interval: \"6s\" and ping_max: 3, as cotalctl broker config does"
		}
		rows = append(rows, r)
	}
	return rows
}

// longestSilence is how long a server may keep a silent peer, if work is to resume within 45 s.
const longestSilence = 30 * time.Second

// silenceLasts returns 0 if that is not known. A server skips one ping after data, and closes a connection instead of a ping too many.
func (m *member) silenceLasts() time.Duration {
	if m.varz == nil {
		return 0
	}
	return m.varz.PingInterval * time.Duration(m.varz.PingMax+2)
}

// routePeers returns the other servers of m's cluster that are running: they have answered, or have a route to one that has. It returns
// none if m has not reported its routes.
func (v *view) routePeers(m *member) (peers []Peer) {
	if m.routes == nil || m.Cluster == "" || m.unlinked {
		return nil
	}
	for _, other := range v.members {
		if other.Cluster != m.Cluster || other.routes == nil || other.unlinked {
			continue
		}
		peers = slice.AppendNew(peers, Peer{other.ID, other.Name})
		if m.ID == v.connected.ID { // only this server's missing route can keep a running server from answering
			peers = slice.AppendNew(peers, other.routes.Routes...)
		}
	}
	peers = slices.DeleteFunc(peers, func(p Peer) bool { return p.ID == m.ID })
	slices.SortFunc(peers, func(a, b Peer) int { return strings.Compare(a.Name, b.Name) })
	return peers
}

// routedTo also goes by the name: a server that has restarted has another id, and its old route lasts until a ping fails.
func (m *member) routedTo(p Peer) bool {
	return slices.ContainsFunc(m.routes.Routes, func(r Peer) bool { return r.ID == p.ID || r.Name == p.Name })
}

// Meshed reports whether each running server has a route to every other of its cluster.
func (s *Snapshot) Meshed() bool {
	rows := judgeRoutes(&judging{snap: s, view: newView(s)})
	return !slices.ContainsFunc(rows, func(r Result) bool { return r.Status == Fail })
}
