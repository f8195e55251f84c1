package resources

import (
	"fmt"
	"strings"
)

// conflicts are the pairs of stream settings that the server refuses or overrides (nats-server's checkStreamCfg). A bare name means that
// the setting is on, "name: value" that it has that value, and the prefix "no" negates either.
var conflicts = [][2]string{
	{"deny_purge", "allow_rollup_hdrs"},
	{"allow_msg_counter", "discard: new"}, {"allow_msg_counter", "allow_msg_ttl"}, {"allow_msg_counter", "allow_msg_schedules"},
	{"allow_msg_counter", "no retention: limits"},
	{"discard_new_per_subject", "no discard: new"}, {"discard_new_per_subject", "no max_msgs_per_subject"},
	{"subject_delete_marker_ttl", "no allow_msg_ttl"}, {"subject_delete_marker_ttl", "no allow_rollup_hdrs"},
	{"allow_msg_schedules", "discard: new"}, {"allow_msg_schedules", "no allow_rollup_hdrs"}, {"allow_msg_schedules", "sources"},
	{"persist_mode: async", "storage: memory"}, {"persist_mode: async", "no num_replicas: 1"}, {"persist_mode: async", "allow_atomic"},
	{"mirror", "first_seq"}, {"mirror", "allow_msg_counter"}, {"mirror", "allow_atomic"}, {"mirror", "allow_batched"},
	{"mirror", "allow_msg_schedules"}, {"mirror", "subject_delete_marker_ttl"},
}

// Conflict names two settings of a stream that the server does not accept together, or returns "".
func Conflict(c Config) string {
	holds := func(term string) bool {
		term, negated := strings.CutPrefix(term, "no ")
		if key, value, hasValue := strings.Cut(term, ": "); hasValue {
			return (fmt.Sprint(c[key]) == value) != negated
		}
		return (significant(term, c[term]) != nil && Number(c[term]) >= 0) != negated
	}
	for _, pair := range conflicts {
		if holds(pair[0]) && holds(pair[1]) {
			return pair[0] + " and " + pair[1]
		}
	}
	return ""
}
