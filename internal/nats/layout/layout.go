// Package layout says whether servers that are joined by routes and gateways can form two JetStream groups.
//
// A server that starts with an empty store does not know how many servers there are. It takes the number of URLs in its configuration,
// and elects a leader with a majority of that number. If two sets of servers have each done so, they keep their own counts after they meet,
// and one deletes the streams of the other. See bootstrapRaftNode in server/raft.go of nats-server.
package layout

import "slices"

// Votes returns how many servers must agree before a new server leads. routes counts the URLs of its cluster block, and gateways those
// that its gateway block has for other clusters.
func Votes(routes, gateways int) int { return Majority(max(2, routes+gateways)) }

// Majority returns the smallest number that is more than half of the servers.
func Majority(servers int) int { return servers/2 + 1 }

// CanSplit reports whether two sets of servers can each elect a leader. votes has the result of [Votes] for every server.
func CanSplit(votes []int) bool {
	least := slices.Sorted(slices.Values(votes))
	return len(least) > 1 && least[0]+least[1] <= len(least)
}

// Attendance is the share of the known servers that have answered. Missing ones may be running, and take changes from another copy of the keys.
type Attendance int

// The shares.
const (
	AllServers Attendance = iota
	MostServers
	FewServers // no majority
)
