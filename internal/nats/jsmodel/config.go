package jsmodel

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"math"
	"reflect"
	"strings"

	"github.com/cotalctl/cotalctl/internal/base/slice"
)

// BucketDefaults returns the settings that clients give the stream of every key-value bucket.
func BucketDefaults() map[string]any {
	return map[string]any{"allow_direct": true, "allow_rollup_hdrs": true, "deny_delete": true, "discard": "new", "max_msgs_per_subject": int64(1)}
}

// ObjectDefaults returns the settings that clients give the stream of every object store.
func ObjectDefaults() map[string]any {
	return map[string]any{"allow_direct": true, "allow_rollup_hdrs": true, "discard": "new"}
}

// Complete returns a configuration with the default of each key that is left out or zero. Its numbers are int64, and its lists and
// objects have no zero fields. Unknown keys stay as they are.
func (table Settings) Complete(config map[string]any) map[string]any {
	out := make(map[string]any, len(table))
	maps.Copy(out, config)
	for _, s := range table {
		value := Pruned(config[s.Key])
		if n, ok := Number(value); ok {
			value = max(n, unlimited)
		}
		switch {
		case value != nil:
			out[s.Key] = value
		case s.Default != nil:
			out[s.Key] = s.Default
		default:
			delete(out, s.Key)
		}
	}
	return out
}

// Effective returns the settings that the server stores for a stream (its checkStreamCfg), in the form of [Settings.Complete]. It cannot
// know the server's limits, nor mirror_direct, which a mirror takes from its origin.
func Effective(config map[string]any) map[string]any {
	c := Stream.Complete(config)
	copies := c["mirror"] != nil || c["sources"] != nil
	if c["subjects"] == nil && c["name"] != nil && !copies {
		c["subjects"] = []any{c["name"]}
	}
	completeRepublish(c)
	age, _ := Number(c["max_age"])
	window, _ := Number(c["duplicate_window"])
	switch {
	case !isZero(config["duplicate_window"]):
	case copies:
		c["duplicate_window"] = zero
	case age > 0:
		c["duplicate_window"] = min(window, age)
	}
	markers := !isZero(c["subject_delete_marker_ttl"])
	if markers {
		c["allow_msg_ttl"] = true
	}
	if markers || c["allow_msg_schedules"] == true {
		c["allow_rollup_hdrs"] = true
		c["deny_purge"] = false
	}
	Seal(c)
	return c
}

// completeRepublish fills in the source. If a transform renames all that the stream captures, "everything" means the new names.
func completeRepublish(c map[string]any) {
	republish, ok := c["republish"].(map[string]any)
	if !ok {
		return
	}
	republish["src"] = cmp.Or(republish["src"], ">")
	transform, _ := c["subject_transform"].(map[string]any)
	renamesAll := transform != nil && reflect.DeepEqual(c["subjects"], []any{transform["src"]})
	if republish["src"] == ">" && republish["dest"] == ">" && renamesAll {
		republish["src"] = transform["dest"]
		republish["dest"] = transform["dest"]
	}
}

// Seal sets what the server sets when it seals a stream, if the configuration is that of a sealed one.
func Seal(config map[string]any) {
	if config["sealed"] == true {
		maps.Copy(config, map[string]any{"deny_delete": true, "deny_purge": true, "allow_rollup_hdrs": false, "discard": "new", "max_age": zero})
	}
}

// WriteOnce reports whether a stream refuses a second message on a subject.
func WriteOnce(config map[string]any) bool {
	most, _ := Number(config["max_msgs_per_subject"])
	return most == 1 && config["discard"] == "new" && config["discard_new_per_subject"] == true
}

// APILevel returns the level of the API that a stream needs.
func APILevel(config map[string]any) (level int) {
	for _, s := range Stream {
		if s.On(config[s.Key]) {
			level = max(level, s.APILevel)
		}
	}
	return level
}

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
func Conflict(config map[string]any) string {
	holds := func(term string) bool {
		term, negated := strings.CutPrefix(term, "no ")
		if key, value, hasValue := strings.Cut(term, ": "); hasValue {
			return (fmt.Sprint(config[key]) == value) != negated
		}
		return Stream.Of(term).On(config[term]) != negated
	}
	for _, pair := range conflicts {
		if holds(pair[0]) && holds(pair[1]) {
			return pair[0] + " and " + pair[1]
		}
	}
	return ""
}

// Pruned returns a copy of a JSON value without its zero fields, or nil if nothing is left. The server reads both alike.
func Pruned(value any) any {
	switch v := value.(type) {
	case []any:
		if len(v) > 0 {
			return slice.Map(v, Pruned)
		}
	case map[string]any:
		kept := map[string]any{}
		for key, field := range v {
			if field := Pruned(field); field != nil {
				kept[key] = field
			}
		}
		if len(kept) > 0 {
			return kept
		}
	default:
		n, isNumber := Number(v)
		if v != false && v != "" && (!isNumber || n != 0) {
			return v
		}
	}
	return nil
}

func isZero(value any) bool { return Pruned(value) == nil }

// Number returns a JSON value as an integer, and whether it is one.
func Number(value any) (n int64, ok bool) {
	switch v := value.(type) {
	case int:
		return int64(v), true
	case int64:
		return v, true
	case float64:
		return int64(v), v == math.Trunc(v) && math.Abs(v) < math.MaxInt64
	case json.Number:
		n, err := v.Int64()
		return n, err == nil
	}
	return 0, false
}
