package census

import "testing"

func TestMinority(t *testing.T) {
	three := Memory{Members: map[string][]string{"c": {"a", "b", "d"}}}
	westAway := withGateway("west", "")
	west := []Seen{{Name: "w", Cluster: "west"}, {Name: "x", Cluster: "west"}, {Name: "y", Cluster: "west"}}
	threeRoutes := func(s *Server) { s.RouteURLs = []string{"a:6222", "b:6222", "d:6222"} }
	for name, c := range map[string]struct {
		roll Roll
		want string
	}{
		"no broker":    {},
		"one server":   {roll: Roll{Brokers: oneBroker(mesh("", "a", withPeers(1, "a")))}},
		"all":          {roll: Roll{Brokers: oneBroker(mesh("c", "a b d", withPeers(3, "a b d")))}},
		"two of three": {roll: Roll{Brokers: oneBroker(mesh("c", "a b", withPeers(3, "a b d")))}},
		"one of three": {Roll{Brokers: oneBroker(mesh("c", "a", withPeers(3, "a b d")))}, "only 1 of the 3 known servers answered"},
		"half":         {Roll{Brokers: oneBroker(mesh("c", "a b", withPeers(4, "a b d e")))}, "only 2 of the 4 known servers answered"},
		"a stated number is no majority": {Roll{Brokers: oneBroker(mesh("c", "a", withPeers(3, "a b d"))), Stated: Stated{Servers: 1}},
			"only 1 of the 3 known servers answered"},
		"each asked at its address": {roll: Roll{Brokers: append(oneBroker(mesh("c", "a", withPeers(3, "a b d"))),
			joined(mesh("c", "b", withPeers(3, "a b d"))))}},
		"two of three without JetStream": {roll: Roll{Brokers: oneBroker(mesh("c", "a b")), Memory: three}},
		"one of three without JetStream": {Roll{Brokers: oneBroker(mesh("c", "a")), Memory: three}, "only 1 of the 3 known servers answered"},
		"a leaf node has no vote": {Roll{Brokers: oneBroker(mesh("c", "a", withLeaf("edge", "SYS")), mesh("edge", "edge", withLeaf("a", "SYS"))),
			Memory: three}, "only 1 of the 3 known servers answered"},
		"larger region away":  {Roll{Brokers: oneBroker(mesh("c", "a b", westAway)), Memory: Memory{Seen: west}}, "only 2 of the 5 known servers answered"},
		"smaller region away": {roll: Roll{Brokers: oneBroker(mesh("c", "a b", westAway)), Memory: Memory{Seen: west[:1]}}},
		"JetStream counts the region": {Roll{Brokers: oneBroker(mesh("c", "a b", westAway, withPeers(5, "a b w x y")))},
			"only 2 of the 5 known servers answered"},
		"forgotten region": {roll: Roll{Brokers: oneBroker(mesh("c", "a b", westAway, withPeers(5, "a b w x y"))),
			Memory: Memory{Gone: []string{"west"}}}},
		"forgotten region, and no gateway left": {roll: Roll{Brokers: oneBroker(mesh("c", "a b d", threeRoutes, withPeers(6, "a b d w x y"))),
			Memory: Memory{Gone: []string{"west"}}}},
		"minority beside a forgotten region": {Roll{Brokers: oneBroker(mesh("c", "a", threeRoutes, westAway, withPeers(6, "a b d w x y"))),
			Memory: Memory{Gone: []string{"west"}}}, "only 1 of the 3 known servers answered"},
	} {
		wantEqual(t, name, c.want, c.roll.Minority())
		coverage := Coverage{Minority: c.roll.Minority()}
		wantEqual(t, name+": a revocation fails", c.want != "", coverage.AfterChange() != nil)
	}
}
