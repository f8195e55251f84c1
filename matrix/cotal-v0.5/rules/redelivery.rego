# METADATA
# title: COTAL-REDELIVERY
# description: a durable consumer can lose a message, or never settle one
# related_resources:
#   - ref: https://github.com/cotalctl/cotalctl/blob/main/conformance/README.md
#     description: §13.12 EPW; §8 Durable consumers
# custom:
#   severity: error
#   hint: "set max_deliver: -1 and ack: explicit, and let whoever pulls acknowledge"
package cotal.redelivery

import data.cotal.lib

durables := [c | some c in input.contract.consumers; not c.ephemeral; lib.stores[c.store]]

# §13.12: "a finite delivery ceiling strands exhausted items". §8: an unconfirmed entry "remains pending and redelivers".
findings contains {"consumer": c.id, "message": sprintf("gives up on a message after %d deliveries", [c.config.max_deliver])} if {
	some c in durables
	c.config.max_deliver > 0
}

# §13.12: pools are "pull consumers on EPW with AckExplicit". §8: "receivers MUST ack only after a message has actually been surfaced or handled".
findings contains {"consumer": c.id, "message": "does not acknowledge each message, so a crash can lose one"} if {
	some c in durables
	c.config.ack_policy != "explicit"
}

# §13.9: the holder of a durable receives "INFO/MSG.NEXT/ACK". Without the last, every message comes again for ever.
findings contains lib.finding(a, "may pull from the durable %s, but may not acknowledge", [consumer]) if {
	ids := {c.id | some c in durables}
	acknowledged := {[ack.profile, ack.store] | some ack in lib.by_action["consumer.ack"]}
	some a in lib.by_action["consumer.next"]
	consumer := lib.rows[a.row].consumer
	ids[consumer]
	not acknowledged[[a.profile, a.store]]
}
