package doctor

import (
	"fmt"
	"maps"
	"slices"
)

// harmfulFlags maps each feature flag that changes subjects used in permissions to a description of what breaks.
var harmfulFlags = map[string]string{
	"js_ack_fc_v2": "messages then ask for acknowledgement on $JS.ACK.<domain>.<account hash>.<stream>.<consumer>.…, which grants of the " +
		"form $JS.ACK.<stream>.<consumer>.> do not cover: every acknowledgement is refused and the message comes again",
	"js_api_reply_v2": "servers then answer each other on $JSC.R.<domain>.<account hash>.<stream>.<consumer>.…: exports, imports and leaf node " +
		"permissions for $JSC.R.<id> do not cover that",
}

// judgeFlags (D014) fails on harmful feature flags, and notes other flags that differ between servers.
func judgeFlags(j *judging) []Result {
	usable := j.usable()
	var flags []string
	for _, m := range usable {
		flags = append(flags, slices.Collect(maps.Keys(m.varz.FeatureFlags))...)
	}
	flags = slices.DeleteFunc(sortedSet(flags), func(f string) bool { return harmfulFlags[f] != "" })
	mixed := map[string][]valueGroup{}
	for _, flag := range flags {
		groups := groupByValue(usable, func(m *member) string { return flagText(m.varz.FeatureFlags, flag) })
		if len(groups) > 1 {
			mixed[flag] = groups
		}
	}
	return j.perServing("no flag that changes acknowledgements or permissions", func(m *member) (string, Status, string) {
		var f verdict
		for _, flag := range slices.Sorted(maps.Keys(harmfulFlags)) {
			if m.varz.FeatureFlags[flag] {
				f.fail(flag+" is on", fmt.Sprintf("set feature_flags { %s: false } on this server and restart it: %s", flag, harmfulFlags[flag]))
			}
		}
		for _, flag := range flags {
			if groups := mixed[flag]; len(groups) > 1 && !groups[0].has(m.ID) {
				f.note(fmt.Sprintf("%s is %s here and %s on %s", flag, flagText(m.varz.FeatureFlags, flag), groups[0].value, memberNames(groups[0].members)),
					"set it to the same value on every server")
			}
		}
		return f.row("none")
	})
}

func flagText(flags map[string]bool, flag string) string {
	on, known := flags[flag]
	switch {
	case !known:
		return "unknown"
	case on:
		return "on"
	}
	return "off"
}
