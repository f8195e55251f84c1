# METADATA
# title: COTAL-SEALED
# description: a sealed scanner has more than its scan, or another profile can scan
# related_resources:
#   - ref: https://github.com/cotalctl/cotalctl/blob/main/conformance/README.md
#     description: §13.9 Auth-ledger enumeration, Obligation enumeration
# custom:
#   severity: error
#   hint: "give a sealed profile one ephemeral consumer and nothing else, and let other profiles enumerate through it"
package cotal.sealed

import data.cotal.lib

grants := lib.held_by(lib.trust("sealed"))

# The triples [profile, store, consumer] of the sealed scans.
scans := {[a.profile, a.store, c.id] |
	some a in grants
	a.action == "consumer.create"
	some c in input.contract.consumers
	c.id == lib.rows[a.row].consumer
	c.ephemeral
	c.config.ack_policy == "none"
	c.config.mem_storage
	c.config.inactive_threshold > 0
}

scanned := {store | some [_, store, _] in scans}

# §13.9: a scanner holds its scan (ephemeral, "AckPolicy.None", "memory storage, bounded inactivity") "and NOTHING else".
findings contains lib.finding(a, "is sealed, but holds %s, which is not part of an ephemeral scan", [a.subjects[0]]) if {
	some a in grants
	not part_of_scan(a)
}

# §13.9: "one scanner instance, lock, and literal name PER STREAM".
findings contains {"profile": name, "message": sprintf("scans %s, but a scanner and a store may each have only one scan", [store])} if {
	some [name, store, _] in scans
	count([s | some s in scans; true in {s[0] == name, s[1] == store}]) > 1
}

# §13.9: "The dynamic-enumeration CONSUMER.CREATE lives in exactly ONE profile". Only the pre-created reader durables are exempt.
findings contains lib.finding(a, "has %s on %s, which only its sealed scanner may enumerate", [a.action, a.store]) if {
	some a in lib.doing({"consumer.create", "consumer.next", "consumer.ack", "consumer.delete"})
	scanned[a.store]
	lib.profiles[a.profile].trust != "sealed"
	enumerates(a)
}

enumerates(a) if scans[_][2] == lib.rows[a.row].consumer

enumerates(a) if {
	a.action == "consumer.create"
	lib.profiles[a.profile].trust != "provisioning"
}

part_of_scan(a) if a.subjects == ["$JS.API.INFO"]

part_of_scan(a) if {
	a.action == "subscribe"
	every s in a.subjects { startswith(s, "_INBOX_") }
}

part_of_scan(a) if {
	a.action == "stream.info"
	scans[[a.profile, a.store, _]]
}

part_of_scan(a) if {
	a.action in {"consumer.create", "consumer.info", "consumer.next", "consumer.delete"}
	scans[[a.profile, a.store, lib.rows[a.row].consumer]]
}
