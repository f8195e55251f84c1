package census

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/nats-io/nkeys"

	"github.com/cotalctl/cotalctl/internal/base/slice"
	"github.com/cotalctl/cotalctl/internal/dev/test/must"
	"github.com/cotalctl/cotalctl/internal/nats/census/servermemory"
)

func called(r Roll) Coverage {
	r.Forgets = func(name string) string { return "forget " + name }
	r.Exempts = func(name string) string { return "exempt " + name }
	r.Lag = "it lags"
	return r.Call()
}

func oneBroker(clusters ...[]*Server) []*Census { return []*Census{joined(clusters...)} }

func TestCall(t *testing.T) {
	pair := func(edits ...func(*Server)) []*Census { return oneBroker(mesh("c", "a b", edits...)) }
	stopped := withPeers(3, "a b d")
	hub := only("a", withLeaf("edge", "APP"))
	edge := joined(mesh("edge", "edge", withLeaf("a", "APP")))
	listening := func(s *Server) { s.Listener = Listener{"0.0.0.0", 6222} }
	dialing := only("a", func(s *Server) { s.Dials = []string{"APP"} })
	three := Memory{Members: map[string][]string{"c": {"a", "b", "d"}}}
	region := func(name, member, remote string) *Census {
		return joined(mesh(name, member, withPeers(2, "e w"), func(s *Server) { s.Remotes = []string{remote} }))
	}
	silent, away, unasked := []GapKind{Silent}, []GapKind{Away}, []GapKind{Unasked}
	for name, c := range map[string]struct {
		roll Roll
		gaps []GapKind
		says string // in a gap or, without one, in a note
	}{
		"no broker":                  {},
		"healthy":                    {roll: Roll{Brokers: pair()}},
		"two ways to one cluster":    {roll: Roll{Brokers: append(pair(), pair()...), Stated: Stated{Servers: 2}}},
		"stopped":                    {Roll{Brokers: pair(stopped)}, silent, "missing: d"},
		"stopped and accepted":       {Roll{Brokers: pair(stopped), Stated: Stated{Servers: 2}}, nil, "d (by JetStream's peers); it lags"},
		"accepted in an earlier run": {Roll{Brokers: pair(stopped), Stated: Stated{Servers: 2, Recalled: true}}, silent, "missing: d"},
		"gateways cut, both asked":   {roll: Roll{Brokers: []*Census{region("east", "e", "west"), region("west", "w", "east")}}},
		"more routes":                {Roll{Brokers: pair(withURLs("a:1 b:1 d:1"))}, silent, "the routes name 3"},
		"seed down":                  {Roll{Brokers: oneBroker(mesh("c", "a", listening, withURLs("seed:6222")))}, silent, "a route names seed:6222"},
		"its own seed":               {roll: Roll{Brokers: oneBroker(mesh("c", "a", listening, withURLs("a.example.com:6222")))}},
		"seed at another port":       {Roll{Brokers: pair(listening, withURLs("seed:7222"))}, silent, "a route names seed:7222"},
		"seed that may be either":    {roll: Roll{Brokers: pair(listening, withURLs("seed:6222"))}},
		"hub down":                   {Roll{Brokers: pair(dialing)}, away, "forget hub"},
		"hub gone":                   {roll: Roll{Brokers: pair(dialing), Memory: Memory{Gone: []string{Hub}}}},
		"fewer than stated":          {Roll{Brokers: pair(), Stated: Stated{Servers: 3}}, silent, "only 2 of 3"},
		"more than stated":           {Roll{Brokers: pair(), Stated: Stated{Servers: 1}}, unasked, "2 servers answered, not 1"},
		"more than the least":        {roll: Roll{Brokers: pair(), Stated: Stated{Servers: 1, AtLeast: true}}},

		"fewer than before":              {Roll{Brokers: pair(), Memory: three}, away, "forget d"},
		"fewer and accepted":             {Roll{Brokers: pair(), Memory: three, Stated: Stated{Servers: 2}}, nil, "answered: d; it lags"},
		"the only one without JetStream": {Roll{Brokers: pair(withPeers(2, "a b")), Memory: three}, away, "forget d"},
		"replaced":                       {Roll{Brokers: oneBroker(mesh("c", "a b e")), Memory: three}, away, "forget d"},
		"left, and asked":                {roll: Roll{Brokers: append(pair(), joined(mesh("", "d"))), Memory: three}},
		"only the one that has left":     {Roll{Brokers: oneBroker(mesh("", "d")), Memory: three}, away, "answered: a, b"},
		"another cluster is short": {Roll{Brokers: oneBroker(mesh("c", "a"), mesh("west", "w")),
			Stated: Stated{Servers: 1, Clusters: map[string]int{"west": 2}}}, silent, "2 are expected"},
		"unnamed leaf of an earlier run": {Roll{Brokers: pair(), Memory: Memory{Leaves: []string{servermemory.Unnamed}}}, unasked, "exempt unnamed"},
		"forgotten leaf is back":         {Roll{Brokers: pair(hub), Memory: Memory{Gone: []string{"edge"}}}, unasked, "exempt edge"},
		"a number does not excuse a cache": {Roll{Brokers: pair(), Stated: Stated{Servers: 2},
			Memory: Memory{Seen: []Seen{{Name: "d", Cluster: "c", Cache: true}}}}, away, "forget d"},
		"region away":   {Roll{Brokers: pair(withGateway("west", ""))}, away, "forget west"},
		"region gone":   {roll: Roll{Brokers: pair(withGateway("west", "")), Memory: Memory{Gone: []string{"west"}}}},
		"login refused": {Roll{Brokers: pair(), Failed: map[string]error{"x:1": errors.New("refused")}}, unasked, "forget x:1"},

		"leaf":                   {Roll{Brokers: pair(hub)}, unasked, "forget edge"},
		"leaf asked":             {roll: Roll{Brokers: append(pair(hub), edge)}},
		"two leaves of one name": {Roll{Brokers: append(pair(hub, hub), edge)}, unasked, "forget edge"},
		"leaf declared":          {roll: Roll{Brokers: pair(hub), Memory: Memory{OwnLogins: []string{"ed*"}}}},
		"leaf that takes no JWT": {roll: Roll{Brokers: pair(hub), Strangers: []string{"edge"}}},
		"leaf of an earlier run": {Roll{Brokers: pair(), Memory: Memory{Leaves: []string{"edge"}}}, unasked, "forget edge"},
		"leaves not listed":      {Roll{Brokers: pair(only("a", func(s *Server) { s.Leaves, s.LeafCount = nil, 1 }))}, unasked, "exempt *"},
		"incomplete leaf cluster with own logins": {roll: Roll{Brokers: oneBroker(mesh("", "a", withLeaf("e", "SYS")),
			mesh("edge", "e", withLeaf("a", "$SYS"), withOwnLogins, withPeers(2, "e f")))}},
	} {
		got := called(c.roll)
		wantEqual(t, name, c.gaps, slice.Map(got.Gaps, func(g Gap) GapKind { return g.Kind }))
		wantEqual(t, name+": fails", c.gaps != nil, got.Err() != nil)
		if !strings.Contains(fmt.Sprint(got), c.says) || c.says == "" && len(got.Notes) > 0 {
			t.Errorf("%s: got %v, want it to say %q", name, got, c.says)
		}
	}
}

func TestRemembered(t *testing.T) {
	listed := withPeers(2, "a b")
	pair := Memory{Members: map[string][]string{"c": {"a", "b"}}}
	cache := Memory{Seen: []Seen{{Name: "b", Cluster: "c", Cache: true}}}
	regions := Memory{Seen: []Seen{{Name: "a", Cluster: "c"}, {Name: "w", Cluster: "west"}}}
	leaf := Memory{Leaves: []string{"edge"}}
	for name, c := range map[string]struct {
		brokers      []*Census
		before, want Memory
	}{
		"one server":               {brokers: oneBroker(mesh("", "a"))},
		"JetStream lists all":      {brokers: oneBroker(mesh("c", "a b", listed))},
		"no JetStream":             {oneBroker(mesh("c", "a b")), Memory{}, pair},
		"member away":              {oneBroker(mesh("c", "a")), pair, pair},
		"member replaced":          {oneBroker(mesh("c", "a d")), pair, Memory{Members: map[string][]string{"c": {"a", "b", "d"}}}},
		"cache":                    {oneBroker(mesh("c", "a b", listed, only("b", withCache))), Memory{}, cache},
		"cache away":               {oneBroker(mesh("c", "a", listed)), cache, cache},
		"resolvers not known":      {oneBroker(mesh("c", "a b", listed, func(s *Server) { s.Resolver = UnknownResolver })), cache, cache},
		"cache has become full":    {oneBroker(mesh("c", "a b", listed)), cache, Memory{}},
		"forgotten region is back": {oneBroker(mesh("c", "a"), mesh("west", "w")), Memory{Gone: []string{"west"}}, regions},
		"region away":              {oneBroker(mesh("c", "a")), regions, regions},
		"leaf":                     {oneBroker(mesh("", "a", withLeaf("edge", "APP"))), Memory{}, leaf},
		"leaf away":                {oneBroker(mesh("", "a")), leaf, leaf},
	} {
		wantEqual(t, name, c.want, Roll{Brokers: c.brokers, Memory: c.before}.Remembered())
	}
}

func TestForget(t *testing.T) {
	known := func() Memory {
		return Memory{
			Seen:    []Seen{{Name: "solo", Address: "s:1"}, {Name: "w", Cluster: "west", Address: "w:1"}, {Name: "x", Cluster: "west", Address: "w:1"}},
			Members: map[string][]string{"west": {"w", "x"}}, Leaves: []string{"edge-1", "shop"}, Addresses: []string{"s:1", "w:1"},
		}
	}
	withoutSolo := func(m *Memory) { m.Seen, m.Addresses = m.Seen[1:], m.Addresses[1:] }
	for name, c := range map[string]struct {
		removed string
		change  func(*Memory)
	}{
		"solo":               {"server solo", withoutSolo},
		"nats://user:pw@s:1": {"server solo", withoutSolo},
		"unknown:1":          {"", func(*Memory) {}},
		"x":                  {"server x", func(m *Memory) { m.Seen, m.Members["west"] = m.Seen[:2], []string{"w"} }},
		"west": {"server w, server x, the members of cluster west", func(m *Memory) {
			*m = Memory{Seen: m.Seen[:1], Gone: []string{"west"}, Leaves: m.Leaves, Addresses: m.Addresses[:1]}
		}},
		"edge-1": {"leaf node edge-1", func(m *Memory) { m.Leaves = m.Leaves[1:] }},
	} {
		before, want := known(), known()
		c.change(&want)
		got, removed, _ := before.Forget(name)
		wantEqual(t, name, want, got)
		wantEqual(t, name+": removed", c.removed, strings.Join(removed, ", "))
		wantEqual(t, name+": the receiver", known(), before)
	}
}

// Such a server has its id for a name, and no cluster.
func TestUnnamedLeafInTheSystemAccount(t *testing.T) {
	started := func() []*Census {
		id := must.Get(must.Get(nkeys.CreateServer()).PublicKey())
		return oneBroker(mesh("", "hub", withLeaf(id, "SYS")), mesh("", id, withLeaf("hub", "SYS")))
	}
	first := Roll{Brokers: started()}
	wantEqual(t, "absent", 0, len(first.Brokers[0].Absent()))
	wantEqual(t, "gaps after a restart", 0, len(called(Roll{Brokers: started(), Memory: first.Remembered()}).Gaps))
	wantEqual(t, "gaps while it is away", 1, len(called(Roll{Brokers: oneBroker(mesh("", "hub")), Memory: first.Remembered()}).Gaps))
}
