# METADATA
# title: COTAL-RETENTION
# description: a decision can be removed too early
# related_resources:
#   - ref: https://github.com/cotalctl/cotalctl/blob/main/conformance/README.md
#     description: §13.12 Retention floor
# custom:
#   severity: error
#   hint: "give removal to a separate profile, and keep decisions at least as long as their ingress"
package cotal.retention

import data.cotal.lib

# §13.12: "NO removal cause may drop a protected fact early". §13.9 denies stream management to every profile, "publisher included".
findings contains lib.finding(a, "writes %s, and can remove its messages by %s", [a.store, a.action]) if {
	some a in lib.doing({"stream.update", "stream.purge", "stream.msg-delete", "stream.delete"})
	lib.control[a.store]
	lib.writers[a.store][a.profile]
}

# §13.12: the fact is "the durable reconstruction source", "while the raw submission stream is age-evicted by design".
# A submission that outlives its decision could be decided again. Buckets are exempt, because a mediator may keep a lease in one.
findings contains {"store": store, "message": sprintf("drops messages sooner than %s, from which they are decided", [ingress])} if {
	some [ingress, store] in lib.feeds
	not lib.stores[store].bucket
	age := lib.stores[store].config.max_age
	age > 0
	outlives(lib.stores[ingress].config, age)
}

outlives(config, age) if config.max_age > age

outlives(config, _) if {
	config.max_age == 0
	config.retention == "limits"
}
