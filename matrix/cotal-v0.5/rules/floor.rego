# METADATA
# title: COTAL-FLOOR
# description: the broker floor is too old for a store
# related_resources:
#   - ref: https://github.com/cotalctl/cotalctl/blob/main/conformance/README.md
#     description: §13.12 Broker floor
# custom:
#   severity: error
#   hint: "set broker.floor to 2.12 or later"
package cotal.floor

import data.cotal.lib

# §13.12: "The control surface REQUIRES NATS server ≥ 2.12 (message schedules, atomic create-CAS, counters)", as does "per-key message TTL".
findings contains {"store": id, "message": sprintf("sets %s, but the broker floor %s is below 2.12", [feature, input.contract.floor])} if {
	[to_number(n) | some n in regex.find_n(`\d+`, input.contract.floor, 2)] < [2, 12]
	some id, s in lib.stores
	some feature in ["allow_msg_schedules", "allow_atomic", "allow_msg_counter", "allow_msg_ttl"]
	s.config[feature]
}
