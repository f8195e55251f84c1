package cbqsd

import (
	"strings"
	"sync"

	"github.com/cotalctl/cotalctl/broker/cbqs/chain"
	"github.com/cotalctl/cotalctl/broker/cbqs/native"
	"github.com/cotalctl/cotalctl/broker/cbqs/queue"
	"github.com/cotalctl/cotalctl/broker/cbqs/socket"
	"github.com/cotalctl/cotalctl/broker/cbqs/store"
)

// series is one metric of /metrics and /statusz. A name that ends in _total is a counter. No series has labels, so clients cannot add
// series.
type series struct {
	name, help string
	value      uint64
}

func (s series) counter() bool { return strings.HasSuffix(s.name, "_total") }

// measure returns the metrics of a term, which is one period as the writer. If t is nil they are all 0.
func measure(t *term) []series {
	var s stats
	if t != nil {
		s = stats{t.store.Stats(), t.chain.Stats(), t.queues.Stats(), t.sockets.Stats(), native.Stats{}}
		if t.native != nil {
			s.native = t.native.Stats()
		}
	}
	return []series{
		{"writer", "1 if this instance is the writer.", number(t != nil)},
		{"takeovers_total", "Times that this instance became the writer.", number(t != nil)},

		{"snapshot_age_blocks", "Age of the oldest snapshot, by the estimated height of the chain.", s.chain.AgeBlocks},
		{"snapshot_age_seconds", "Time since the height of the oldest snapshot was first seen.", uint64(s.chain.Age.Seconds())},
		{"snapshot_height", "Height of the newest snapshot.", s.chain.Height},
		{"snapshots_failing", "Streams whose last refresh failed.", uint64(s.chain.Failing)},
		{"snapshots_stale", "Streams that get no new session because their snapshot is too old.", uint64(s.chain.Stale)},
		{"snapshot_refreshes_total", "Attempts to refresh a snapshot.", s.chain.Attempts},
		{"snapshot_refresh_failures_total", "Attempts to refresh a snapshot that failed.", s.chain.Failures},
		{"signing_key_missing", "1 if none of the instance's keys is the provider's signing key.", number(s.chain.KeyMissing)},

		{"commits_total", "Durable writes.", uint64(s.store.Commits)},
		{"commit_failures_total", "Writes that the server refused.", uint64(s.store.Failures)},
		{"committed_bytes_total", "Bytes in durable writes.", uint64(s.store.Bytes)},
		{"records_total", "Records that were stored.", uint64(s.store.Records)},
		{"receipts_total", "Checkpoint receipts that were stored.", uint64(s.store.Receipts)},
		{"records_waiting", "Records that wait for their commit.", uint64(s.store.Waiting)},

		{"streams", "Streams that are loaded.", uint64(s.queues.Streams)},
		{"streams_unwritable", "Streams whose state cannot be written.", uint64(s.queues.Unwritable)},
		{"lanes", "Active lanes.", uint64(s.queues.Lanes)},
		{"groups", "Consumer groups.", uint64(s.queues.Groups)},
		{"leases", "Leases in flight.", uint64(s.queues.InFlight)},
		{"deliveries_total", "Records that cursors and groups delivered.", s.queues.Deliveries},
		{"cycles_expired_total", "Delivery cycles that ended without an Ack.", s.queues.Expired},

		{"connections", "Open WebSocket connections.", uint64(s.sockets.Connections)},
		{"sessions", "Open sessions and challenges.", uint64(s.sockets.Sessions)},
		{"subscriptions", "Open subscriptions.", uint64(s.sockets.Subscriptions)},
		{"frames_received_total", "Frames that clients sent.", s.sockets.Frames},
		{"errors_sent_total", "Error frames that were sent.", s.sockets.Errors},
		{"slow_consumers_total", "Subscriptions that were closed for being slow.", s.sockets.SlowConsumers},
		{"connections_refused_total", "Connections over the limit.", s.sockets.TurnedAway},

		{"native_sessions", "Grants in use over NATS.", uint64(s.native.Sessions)},
		{"native_sources", "Waiting reads and leases, and feeds, over NATS.", uint64(s.native.Sources)},
		{"native_requests_total", "Requests over NATS.", s.native.Requests},
		{"native_dropped_total", "Requests over NATS that named no reply below their holder's inbox.", s.native.Dropped},
	}
}

type stats struct {
	store   store.Stats
	chain   chain.Stats
	queues  queue.Stats
	sockets socket.Stats
	native  native.Stats
}

func number(yes bool) uint64 {
	if yes {
		return 1
	}
	return 0
}

// counts sums the counters of ended terms, so that a counter never decreases while the process runs.
type counts struct {
	mu      sync.Mutex
	earlier map[string]uint64
}

// retire stops sending requests and probes to a term, and keeps its counters.
func (i *Instance) retire(t *term) {
	i.counts.mu.Lock()
	defer i.counts.mu.Unlock()
	if !i.term.CompareAndSwap(t, nil) {
		return
	}
	for _, s := range measure(t) {
		if s.counter() {
			i.counts.earlier[s.name] += s.value
		}
	}
}

func (i *Instance) series() []series {
	i.counts.mu.Lock()
	defer i.counts.mu.Unlock()
	all := measure(i.term.Load())
	for n := range all {
		all[n].value += i.counts.earlier[all[n].name]
	}
	return append(all,
		series{"ready", "1 if this instance can store records.", number(i.Ready() == nil)},
		series{"log_dropped_total", "Log lines that could not be written.", uint64(i.config.Buffer.Dropped())})
}
