package census

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/exit"
	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/base/sorted"
	"github.com/cotalctl/cotalctl/internal/base/textfmt"
)

// Roll is all that a run knows of a target's servers.
type Roll struct {
	Brokers []*Census // the named one first
	Memory
	Stated Stated

	Running   map[string]bool  // the addresses at which a server of Brokers greets
	Strangers []string         // names of the servers whose greeting shows that they admit none of the target's users
	Failed    map[string]error // why the server at an address could not be asked

	Forgets func(name string) string // the command that forgets a name
	Exempts func(leaf string) string // the command that declares own logins
	Lag     string                   // what a server of the cluster does when it returns
	Split   string                   // what can happen if only a minority gets a change; "" for servers that exchange their accounts
}

// Stated is what the user has said about the servers.
type Stated struct {
	Servers  int            // of the connected cluster; 0 if not stated
	Clusters map[string]int // of further clusters
	Recalled bool           // Servers was remembered, so nobody has said that it still holds
	AtLeast  bool           // Servers counts those of all brokers, and there may be more
	Skip     bool           // go on with the servers of the named broker that answer
}

// ResolverLag is [Roll.Lag] for servers with a full resolver.
const ResolverLag = "a server that returns admits revoked users for up to its resolver's interval: 2s with cotalctl broker config, " +
	"2m with nsc's configuration, and 1m if none is set"

// Gap is a reason why a server may admit a user whom the others refuse.
type Gap struct {
	Kind       GapKind
	What, Hint string
}

// GapKind says what has revealed a [Gap].
type GapKind int

// The kinds of gap.
const (
	Silent  GapKind = iota // the named broker's own answers show that it is incomplete
	Away                   // a server that is known in another way does not answer
	Unasked                // a server runs, but no waiting will reach it
)

// Coverage accounts for every server that has not answered.
type Coverage struct {
	Gaps  []Gap
	Notes []string // about those that are no reason to fail

	Minority string // see [Roll.Minority]
	Warning  string // what can happen because of that, or ""
}

// Err returns a refusal that names every gap, or nil.
func (c Coverage) Err() error {
	if len(c.Gaps) == 0 {
		return nil
	}
	var whats, hints []string
	for _, g := range c.Gaps {
		whats = slice.AppendNew(whats, g.What)
		hints = slice.AppendNew(hints, g.Hint)
	}
	return exit.Refused(errors.New(strings.Join(whats, "; ")), strings.Join(hints, "; "))
}

func (c *Coverage) add(kind GapKind, what, hint string) {
	c.Gaps = append(c.Gaps, Gap{kind, what, hint})
}

// Call accounts for every server that the roll knows of.
func (r Roll) Call() (c Coverage) {
	if len(r.Brokers) == 0 {
		return c
	}
	c.Minority = r.Minority()
	if c.Minority != "" {
		c.Warning = c.Minority + "; " + cmp.Or(r.Split, undoes)
	}
	for i, broker := range r.distinct() {
		r.callBroker(&c, broker, i == 0)
	}
	r.callNumber(&c)
	r.callMembers(&c)
	r.callAway(&c)
	if last := len(c.Gaps) - 1; last >= 0 && c.Gaps[last].Kind != Unasked { // these hints offer to go on without a server
		c.Gaps[last].Hint += "; " + OnlyIfOff
	}
	for _, at := range sorted.Keys(r.Failed) {
		c.add(Unasked, fmt.Sprintf("the change is not confirmed on %s, which could not be queried: %s", at, r.Failed[at]),
			"run it again when it answers; if it no longer uses these keys, leave it out of --server, and run "+r.Forgets(at))
	}
	r.callLeaves(&c)
	return c
}

// HasGaps reports whether some server is not accounted for.
func (r Roll) HasGaps() bool { return len(r.Call().Gaps) > 0 }

// distinct returns the brokers without those that are only another way to an earlier one.
func (r Roll) distinct() (brokers []*Census) {
	for _, c := range r.Brokers {
		overlaps := func(earlier *Census) bool {
			return slices.ContainsFunc(c.Servers, func(s *Server) bool { return earlier.Has(s.ID) })
		}
		if !slices.ContainsFunc(brokers, overlaps) {
			brokers = append(brokers, c)
		}
	}
	return brokers
}

// members returns the members of all brokers, each once.
func (r Roll) members() []*Server {
	byID := map[string]*Server{}
	for _, c := range r.Brokers {
		for _, s := range c.Members() {
			byID[s.ID] = s
		}
	}
	return sorted.Values(byID)
}

// accepted reports whether the user has said in this run that the named broker's servers that answer are enough.
func (r Roll) accepted() bool {
	home, n := r.Brokers[0], r.Stated.Servers
	exact := n == len(home.Home().Members) || n == len(home.Members())
	return r.Stated.Skip || exact && !r.Stated.Recalled
}

const incomplete = "not every server would get the change: "

// orState offers to accept the servers that have answered, unless they are too few for that to help.
func (c *Coverage) orState() string {
	if c.Minority != "" {
		return ""
	}
	return "; or state how many there are now with --servers N"
}

func (r Roll) callBroker(c *Coverage, broker *Census, isNamed bool) {
	kind, hint := Away, "start the missing servers and run it again, or remove one that is gone for good from the routes and from JetStream's peers"
	if isNamed {
		kind = Silent
		hint += c.orState()
		broker.Expect(r.Stated.Servers, r.Stated.Clusters)
	} else {
		broker.Expect(0, nil)
	}
	answered := Names(r.members())
	for _, cluster := range broker.Clusters() {
		all := cluster.Absent()
		absent := slice.Filter(all, func(a Absentee) bool {
			return a.Source != ByLeaf && answered[a.ID] == "" && !r.beyondGateway(broker, a)
		})
		got := describe(cluster.Members)
		stated := cmp.Or(cluster.Stated, r.Stated.Clusters[cluster.Name])
		switch {
		case slices.ContainsFunc(cluster.Members, broker.OwnLogins):
		case len(all) == 0 && len(cluster.Members) < r.Stated.Clusters[cluster.Name] && !r.Stated.Skip:
			c.add(kind, fmt.Sprintf("%s%s of cluster %s answered, and %d are expected", incomplete, got, cluster.Name, stated), hint)
		case isNamed && r.accepted():
			if len(absent) > 0 {
				c.Notes = append(c.Notes, "the change has not reached "+textfmt.Some(slice.Map(absent, Absentee.String), mostNamed)+"; "+r.Lag)
			} else if len(all) == 0 && !cluster.Proven() && len(cluster.urls) > len(cluster.Members) {
				c.Notes = append(c.Notes, "the routes name more servers than have answered; "+r.Lag)
			}
		case len(absent) > 0:
			c.add(kind, incomplete+got+"; missing: "+textfmt.Some(slice.Map(absent, Absentee.String), mostNamed), hint+"; "+r.Lag)
		case len(all) == 0 && stated == 0 && !cluster.Proven() && r.missingMembers()[cluster.Name] == nil:
			c.add(kind, incomplete+got+" answered, but "+cluster.doubt(), "start the missing servers, or list them in --server"+c.orState()+"; "+r.Lag)
		}
	}
}

// beyondGateway reports whether a peer of a broker's JetStream has answered at its own address, from a cluster whose gateway is cut.
func (r Roll) beyondGateway(broker *Census, a Absentee) bool {
	return a.Source == ByJetStream && slices.ContainsFunc(r.members(), func(s *Server) bool {
		dialsHere := s.Cluster != broker.Connected.Cluster && slices.Contains(s.Remotes, broker.Connected.Cluster)
		return s.Name == a.Name && (dialsHere || slices.Contains(broker.Regions(), s.Cluster))
	})
}

// mostNamed limits the servers that one message names.
const mostNamed = 20

func describe(servers []*Server) string {
	count := textfmt.Count(len(servers), "server")
	if len(servers) == 0 {
		return count
	}
	return count + " (" + textfmt.Some(slice.Map(servers, func(s *Server) string { return s.Name }), mostNamed) + ")"
}

// doubt says why a cluster without absentees is not [Cluster.Proven].
func (c *Cluster) doubt() string {
	switch {
	case len(c.urls) > len(c.Members):
		return fmt.Sprintf("the routes name %d", len(c.urls))
	case c.deadRoute() != "":
		return "a route names " + c.deadRoute()
	case c.unnamed:
		return "JetStream counts more"
	}
	return "there may be other servers"
}

// callNumber compares the servers with their stated number.
func (r Roll) callNumber(c *Coverage) {
	want, total := r.Stated.Servers, len(r.members())
	got := len(r.Brokers[0].Home().Members)
	if r.Stated.AtLeast || total == want && len(r.distinct()) > 1 {
		got = min(total, want)
	}
	switch {
	case want == 0 || got == want || r.accepted() || len(c.Gaps) > 0:
	case got < want:
		c.add(Silent, fmt.Sprintf("%sonly %d of %s answered", incomplete, got, textfmt.Count(want, "server")),
			"run it again when all servers are back"+c.orState())
	default:
		c.add(Unasked, fmt.Sprintf("%s%d servers answered, not %d", incomplete, got, want), "find out which one does not belong to the cluster"+c.orState())
	}
}

func (r Roll) callMembers(c *Coverage) {
	missing := r.missingMembers()
	for _, cluster := range sorted.Keys(missing) {
		what := "these servers were in cluster " + cluster + " before, and have not answered: " + textfmt.Some(missing[cluster], mostNamed)
		if r.accepted() && r.Brokers[0].clusters[cluster] != nil {
			c.Notes = append(c.Notes, what+"; "+r.Lag)
			continue
		}
		c.add(Away, what, "run it again when they are back, or add them to --server; if one is gone for good, run "+r.Forgets(missing[cluster][0]))
	}
}

// callAway names the servers that would not catch up. Besides those that earlier runs have seen, it knows the clusters that gateways name.
func (r Roll) callAway(c *Coverage) {
	answers := map[string]bool{} // by cluster
	for _, s := range r.members() {
		answers[s.Cluster] = s.Cluster != ""
	}
	missing := map[string][]string{} // servers, by the name that forgets them
	for _, broker := range r.Brokers {
		for _, region := range broker.Regions() {
			if !answers[region] && !slices.Contains(r.Gone, region) {
				missing[region] = nil
			}
		}
	}
	for _, k := range r.away() {
		name := cmp.Or(k.Cluster, k.Address, k.Name)
		if answers[k.Cluster] {
			name = k.Name
		}
		missing[name] = append(missing[name], k.Name)
	}
	var names []string
	for _, name := range sorted.Keys(missing) {
		if servers := strings.Join(sorted.Set(missing[name]), ", "); servers != "" && servers != name {
			name += " (" + servers + ")"
		}
		names = append(names, name)
	}
	if len(names) > 0 {
		c.add(Away, "these servers are away, and will not get the change when they return: "+strings.Join(names, "; "),
			"run it again when they are back, or add them to --server; if they are gone for good, run "+r.Forgets(sorted.Keys(missing)[0]))
	}
}
