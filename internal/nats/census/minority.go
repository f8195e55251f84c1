package census

import (
	"errors"
	"fmt"
	"slices"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/nats/layout"
)

// OnlyIfOff follows each hint that offers to go on without some servers.
const OnlyIfOff = "go on without a server only if it is off: if it is just cut off, a change on one side can undo a revocation on the other"

// Attendance returns the share of the known servers that have answered.
func (r Roll) Attendance() layout.Attendance {
	answered, known := r.count()
	switch {
	case answered >= known:
		return layout.AllServers
	case answered >= layout.Majority(known):
		return layout.MostServers
	}
	return layout.FewServers
}

// Minority says how few of the known servers have answered, or returns "" if they are a majority.
func (r Roll) Minority() string {
	if r.Attendance() != layout.FewServers {
		return ""
	}
	answered, known := r.count()
	return fmt.Sprintf("only %d of the %d known servers answered", answered, known)
}

// count returns how many servers have answered, and how many are known. Leaf nodes count only as peers of JetStream.
func (r Roll) count() (answered, known int) {
	if len(r.Brokers) == 0 {
		return 0, 0
	}
	home := r.Brokers[0]
	near := slice.Filter(home.Members(), func(s *Server) bool { return !home.Far(s) })
	clusters := sorted.Set(slice.Map(near, func(s *Server) string { return s.Cluster }), home.Regions())
	clusters = slices.DeleteFunc(clusters, func(name string) bool { return name == "" || slices.Contains(r.Gone, name) })
	answered, known = r.countIn(clusters)
	for _, s := range slice.Filter(near, func(s *Server) bool { return s.Group != nil && s.Group.Size > 1 }) {
		peers := slice.Filter(r.members(), func(o *Server) bool { return o.Group != nil && o.Group.Size > 1 && o.Group.Domain == s.Group.Domain })
		size := s.Group.Size
		if len(r.Gone) > 0 { // JetStream still counts the servers of a region that is gone for good
			size = min(size, len(s.RouteURLs))
		}
		if missesOnlyPeers := answered >= known && len(peers) < size; missesOnlyPeers || len(peers) < layout.Majority(size) {
			answered = len(peers)
			known = size
		}
	}
	return answered, known
}

// countIn returns how many servers of some clusters have answered, and how many a connection or an earlier run has shown.
func (r Roll) countIn(clusters []string) (answered, known int) {
	members := slice.Group(r.members(), func(s *Server) string { return s.Cluster })
	seen := slice.Group(r.Seen, func(s Seen) string { return s.Cluster })
	missing := r.missingMembers()
	for _, name := range clusters {
		there := len(members[name])
		linked := 0
		if c := r.Brokers[0].clusters[name]; c != nil {
			linked = len(c.Members) + len(slice.Filter(c.Absent(), func(a Absentee) bool { return a.Source == ByRoute || a.Source == ByGateway }))
		}
		answered += there
		known += max(1, there+len(missing[name]), len(seen[name]), linked)
	}
	return answered, known
}

// undoes is what can become of a change on a minority of servers that exchange their accounts.
const undoes = "if the others still run, a change on one side can undo a revocation on the other when they meet again"

// AfterChange is [Coverage.Err] for a run whose change must last. A minority is then not enough, whatever the user has stated.
func (c Coverage) AfterChange() error {
	if err := c.Err(); err != nil || c.Minority == "" {
		return err
	}
	return exit.Refused(errors.New("the change is not safe, because "+c.Minority), "run it again when most of the servers answer")
}
