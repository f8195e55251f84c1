package doctor

import (
	"fmt"

	"github.com/cotalctl/cotalctl/internal/core/contract"
)

// judgeSync (D028) checks that a server syncs each message to disk before it acknowledges it. A server that syncs periodically loses acknowledged
// messages in a power failure.
func judgeSync(j *judging) []Result {
	if !j.floors.Sync {
		return nil
	}
	return j.perServing(contract.SyncAlways, func(m *member) (string, Status, string) {
		js := m.varz.JetStream
		switch {
		case js == nil:
			return "", "", "" // reported by D006
		case js.Sync == "":
			return "the server does not report it", Skip, "upgrade this server, or take a new snapshot with this release"
		case js.Sync == contract.SyncAlways:
			return js.Sync, Pass, ""
		}
		return "every " + js.Sync, Fail, "set sync_interval: always in the jetstream block of this server, then restart it"
	})
}

// Thresholds for the replicated streams and consumers on one server. Synadia warns at manyAssets
// (https://www.synadia.com/insights/checks/nats-high-ha-assets). The server's authors recommend at most maxAssets
// (https://github.com/nats-io/nats-server/issues/8350).
const (
	manyAssets = 1000
	maxAssets  = 2000
)

// judgeAssets (D029) counts the replicated streams and consumers on each server of a cluster. Each is a Raft group, which costs CPU even
// when idle and needs an election when a server is lost.
func judgeAssets(j *judging) []Result { return j.assets(manyAssets, maxAssets) }

// assets adds a hint if the replicated streams and consumers on a server reach the number many, and fails if they reach the number most.
func (j *judging) assets(many, most int) []Result {
	return j.perServing(fmt.Sprintf("fewer than %d replicated streams and consumers", most), func(m *member) (string, Status, string) {
		js := m.varz.JetStream
		if js == nil || js.Meta == nil {
			return "", "", ""
		}
		const hint = "give durables one replica (replicas: 1 in the contract), add servers, or provision further spaces on another cluster"
		switch got := fmt.Sprint(js.HAAssets); {
		case js.HAAssets >= most:
			return got, Fail, hint
		case js.HAAssets >= many:
			return got, Pass, hint
		default:
			return got, Pass, ""
		}
	})
}
